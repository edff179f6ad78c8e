#let data = json("report.json")
#set document(title: data.title, author: "Gatehouse", date: datetime(
  year: data.date.at(0), month: data.date.at(1), day: data.date.at(2),
))
#set page(paper: "a4", margin: (x: 22mm, top: 24mm, bottom: 22mm),
  header: context if counter(page).get().first() > 1 [
    #set text(size: 8pt, fill: luma(90))
    #data.title #h(1fr) #data.origin, #data.size entries
  ],
  footer: context [
    #set text(size: 8pt, fill: luma(90))
    #data.root #h(1fr) #counter(page).display("1 / 1", both: true)
  ],
)
#set text(lang: "en", font: "Libertinus Serif", size: 10.5pt)
#set par(justify: false, leading: 0.62em)
#set heading(numbering: "1.")
#show heading.where(level: 1): it => block(sticky: true, above: 1.6em, below: 0.8em, text(size: 15pt, it))
#show heading.where(level: 2): it => block(sticky: true, above: 1.3em, below: 0.6em, text(size: 11.5pt, it))
#show raw: set text(font: "DejaVu Sans Mono", size: 7.6pt)
#let grey = luma(235)
#let rows(columns, header, body) = table(
  columns: columns, stroke: (x, y) => (bottom: 0.4pt + luma(190)), inset: (x: 4pt, y: 4.5pt),
  fill: (_, y) => if y == 0 { grey },
  table.header(..header.map(label => strong(label))),
  ..body.flatten(),
)
#let facts(pairs) = table(
  columns: (37mm, 1fr), stroke: none, inset: (x: 0pt, y: 3pt),
  ..pairs.map(pair => (text(fill: luma(80), pair.at(0)), pair.at(1))).flatten(),
)

#let plots(part) = block(breakable: false, above: 1.2em, {
  strong(part.title)
  grid(columns: (1fr, 1fr), gutter: 4mm, ..part.plots.map(plot => {
    set block(spacing: 0.5em)
    block(text(size: 8.5pt, plot.caption))
    if "file" in plot {
      image(plot.file, alt: part.title + " of " + plot.caption, width: 100%, height: 54mm, fit: "contain")
    }
    if "sha256" in plot { block(text(size: 6pt, fill: luma(80), "SHA-256 " + plot.sha256)) }
  }))
})
#let blocks(parts) = {
  show table: set text(size: 9pt)
  // Digests and identifiers have no spaces at which a line could break.
  show regex("[^ ]{22,}"): it => it.text.clusters().chunks(8).map(part => box(part.join())).join()
  for part in parts {
    if "heading" in part { heading(level: part.level, part.heading) }
    else if "facts" in part { facts(part.facts) }
    else if "plots" in part { plots(part) }
    else if "rows" in part {
      // Long text in a narrow column must not take the width of the others.
      let is-long(index) = part.rows.any(row => row.at(index).len() > 21)
      let widths = part.wide.enumerate().map(((index, wide)) => {
        if wide { 2fr } else if is-long(index) { 1fr } else { auto }
      })
      rows(widths, part.header, part.rows)
    } else { par(part.text) }
  }
}

#text(size: 22pt, weight: "bold", data.title)
#v(0.2em)
#text(size: 12pt, data.sentence)
#v(0.6em)

#blocks(data.opening)
#if data.model.len() > 0 {
  if data.opening.len() > 0 { pagebreak(weak: true) }
  [Times are in UTC. The folder `model/` has the complete data and the validation reports.]
  outline(title: none, depth: 1)
  blocks(data.model)
}
#if data.opening.len() + data.model.len() > 0 [= About this pack]
#facts(data.facts)

= Change report
#data.changes.totals
#data.changes.order `change_report.csv` has every row and column.
#for gap in data.changes.unwatched [- #gap
]
#if data.changes.rows.len() > 0 {
  set text(size: 8pt)
  show regex("\\S{22,}"): it => it.text.clusters().chunks(8).map(part => box(part.join())).join()
  table(
    columns: (29mm, 1.6fr, 1fr, 1fr, 1fr, auto, auto), inset: 3.5pt,
    stroke: (x, y) => (top: 0.4pt + luma(190)), fill: (_, y) => if y == 0 { grey },
    table.header(..data.changes.header.map(strong)),
    ..data.changes.rows.map(row => {
      row.cells.map(lines => table.cell(breakable: false, lines.join(linebreak())))
      if row.exceptions != "" or row.notes != "" {
        let exceptions = if row.exceptions != "" { strong(row.exceptions + " ") }
        (table.cell(colspan: 7, stroke: (top: none), exceptions + row.notes),)
      }
    }).flatten(),
  )
}

#if data.control != none [
  = Control
  *#data.control.title* #linebreak()
  #data.control.asks

  *#data.control.status*

  #text(size: 9pt, rows((2fr, 1fr, auto, auto, auto), data.control.header, data.control.checks))
  #if data.control.left_to != "" [ Not covered by Gatehouse: #data.control.left_to ]

  The checked records are in `population/check-….csv`. An auditor must determine whether the control is effective.
]

= Reconciliation
#if data.exceptions == 0 [
  All #data.compared.len() comparisons between the Gatehouse database and its audit log match.
] else [
  *#data.exceptions of #data.compared.len() comparisons do not match.*
]
#rows((1fr, auto, auto, auto), ("Comparison", "Expected", "Actual", "Result"), data.compared)

= Contents
#text(size: 9pt, rows((auto, 1fr, auto), ("File", "Description", "Rows"), data.files))

= Samples
#data.samples_sentence
#for sample in data.samples [
  == #sample.title
  #facts(sample.facts)
  #if sample.signatures.len() > 0 {
    rows((1fr, auto, auto, 1.5fr), ("Approver", "Time (UTC)", "Meaning", "Roles and comment"), sample.signatures)
  } else [ No approvals. ]
]

= Verification
#for step in data.steps [
  + #step.at(0)
    #if step.at(1) != "" { block(fill: grey, inset: 6pt, width: 100%, raw(step.at(1))) }
]

= Limitations
#for limit in data.limits [- #limit
]
