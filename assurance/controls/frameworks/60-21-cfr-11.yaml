schema: gatehouse.controls/v1
framework: 21-cfr-11
title: 21 CFR Part 11
edition: Electronic records and electronic signatures, subparts B and C
note: For records and signatures that are made in Gatehouse. Titles and questions are in our words.
controls:
  - id: 11.10(a)
    title: The system is validated
    asks: One has shown that it does what it should, and that altered records are noticed.
    shown_by: [log-verified]
    left_to: Validation of this installation is the organisation's; the product's own tests can be part of it.
  - id: 11.10(b)
    title: Copies for inspection
    asks: Accurate and complete copies can be made, for people and for machines.
    shown_by: [log-sealed]
  - id: 11.10(c)
    title: Records are protected while they are kept
    asks: Records can be retrieved accurately for as long as they are required.
    shown_by: [log-verified, log-witnessed]
    left_to: Backups and their retention are shown by whoever runs the platform.
  - id: 11.10(d)
    title: Only authorised individuals get in
    asks: Access is limited to those who are authorised.
    shown_by: [roles-recorded, leavers-hold-nothing, refusals-recorded]
  - id: 11.10(e)
    title: There is an audit trail
    asks: What people do is recorded by the machine, with its time, and hides nothing that was recorded before.
    shown_by: [log-sealed, log-verified, outcomes-recorded]
  - id: 11.10(f)
    title: Steps happen in the order that is allowed
    asks: The system enforces the sequence of steps.
    shown_by: [approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, signed-before-deployment]
  - id: 11.10(g)
    title: Authority is checked
    asks: Only those who may sign, change or carry out do so.
    shown_by: [refusals-recorded, signed-by-people, access-reviewed]
  - id: 11.10(i)
    title: People are trained
    asks: Those who develop, maintain and use the system have the education and training that they need.
    left_to: The records of training are the organisation's.
  - id: 11.10(j)
    title: People answer for their signatures
    asks: A written policy says that people are responsible for what they sign.
    left_to: The organisation's policy shows it.
  - id: "11.50"
    title: A signature says who, when and what it means
    asks: Signed records show the printed name, the time, and the meaning of the signature, on screen and on paper.
    shown_by: [signatures-complete]
  - id: "11.70"
    title: Signatures are linked to their records
    asks: A signature cannot be taken from one record and put under another one.
    shown_by: [signatures-complete, bound-to-what-was-signed]
  - id: "11.100"
    title: Each signature belongs to one individual
    asks: Nobody else uses it, and identity was verified before it was assigned.
    shown_by: [signed-by-people, machines-sign-nothing]
    left_to: Verifying the identity of people before they get an account is the organisation's.
  - id: "11.200"
    title: Signing takes two components
    asks: At least two identifying components are used for signing, such as a name and a password.
    shown_by: [signed-by-people]
    left_to: How strongly people sign in follows from the identity provider; whoever runs it shows its settings.
  - id: "11.300"
    title: Names and passwords are looked after
    asks: Combinations are unique, checked from time to time, and lost ones are disabled.
    shown_by: [leavers-hold-nothing, tokens-run-out]
    left_to: Rules for passwords at the identity provider are shown by whoever runs it.
