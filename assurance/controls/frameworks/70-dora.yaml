schema: gatehouse.controls/v1
framework: dora
title: DORA
edition: Regulation (EU) 2022/2554, and its technical standards (EU) 2024/1774 (RTS)
note: The articles that releases touch. Titles and questions are in our words; not legal advice.
controls:
  - id: Art.5
    title: Management answers for it
    asks: The management body defines, approves and oversees how risks of technology are handled.
    left_to: Minutes and decisions of the management body show it.
  - id: Art.8
    title: Systems and what they depend on are known
    asks: Functions, assets and dependencies are identified and kept up to date.
    shown_by: [environments-governed, evidence-attached]
    left_to: Gatehouse knows what is released through it; the register of all assets is the organisation's.
  - id: Art.9(4)(c)
    title: Rights are limited to what is needed
    asks: Access is limited to what legitimate functions require, and rights are managed and reviewed.
    shown_by: [roles-recorded, roles-given-by-others, leavers-hold-nothing, machines-sign-nothing, access-reviewed]
  - id: Art.9(4)(e)
    title: Changes are managed
    asks: Changes are recorded, tested, assessed, approved, carried out and verified in a controlled manner.
    shown_by: [reasons-given, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, makers-did-not-sign, gates-let-through, evidence-attached, tried-before-production, outcomes-recorded, digests-compared]
  - id: Art.10
    title: Anomalies are detected
    asks: There are ways to detect what is out of the ordinary, and they are tested.
    shown_by: [refusals-recorded, alarms-answered, log-verified]
    left_to: Detection in networks and hosts is shown by whoever runs it.
  - id: Art.12
    title: Backups and recovery
    asks: Data can be restored, and restoring is tried out.
    left_to: Whoever runs the platform shows backups and trials of restoring.
  - id: Art.17
    title: Incidents are managed
    asks: Incidents are recorded, classified, followed up and reported.
    left_to: The incident process of the organisation shows it.
  - id: Art.28
    title: Third parties are managed
    asks: Risks that come with providers are known and handled.
    left_to: The register of providers is the organisation's.
  - id: RTS-12
    title: Logging
    asks: Events are logged with enough detail, and logs are protected against tampering, deletion and access.
    shown_by: [log-sealed, log-verified, log-witnessed, refusals-recorded]
  - id: RTS-17
    title: Change management in detail
    asks: Those who approve are independent of those who ask and carry out; there are tests, a way back, and rules for emergencies.
    shown_by: [requester-did-not-sign, makers-did-not-sign, policies-activated-by-others, gates-let-through, emergencies-reviewed]
  - id: RTS-21
    title: Access in detail
    asks: Rights follow need, duties are separated, and rights are reviewed at least once a year, for critical systems every six months.
    shown_by: [access-reviewed, machines-sign-nothing, limited-roles-ended]
