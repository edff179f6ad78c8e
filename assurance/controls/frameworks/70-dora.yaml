schema: gatehouse.controls/v1
framework: dora
title: DORA
edition: Regulation (EU) 2022/2554, and its technical standards (EU) 2024/1774 (RTS)
note: The articles related to releases. Titles and requirements are paraphrased. This is not legal advice.
controls:
  - id: Art.5
    title: Management accountability
    asks: The management body defines, approves and oversees ICT risk management.
    left_to: The management body's minutes and decisions must provide the evidence.
  - id: Art.8
    title: Identification of assets and dependencies
    asks: Functions, assets and dependencies are identified and kept up to date.
    shown_by: [environments-governed, evidence-attached]
    left_to: Gatehouse records the releases that it manages. Your organization must maintain the full asset register.
  - id: Art.9(4)(c)
    title: Least privilege
    asks: Access is limited to what legitimate functions require, and is managed and reviewed.
    population: [access-reviewed]
    shown_by: [roles-recorded, roles-given-by-others, leavers-hold-nothing, machines-sign-nothing, access-reviewed]
  - id: Art.9(4)(e)
    title: Change management
    asks: Changes are recorded, tested, assessed, approved, implemented and verified in a controlled manner.
    population: [production-changes-approved]
    shown_by: [reasons-given, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, makers-did-not-sign, token-issuers-approved, gates-let-through, gates-not-applicable, evidence-attached, tried-before-production, outcomes-recorded, digests-compared, authors-known, tests-passed, code-reviewed, fallbacks-used, outside-changes, environments-watched, exceptions-used]
  - id: Art.10
    title: Anomaly detection
    asks: Mechanisms to detect anomalies are in place and are tested.
    population: [log-verified]
    shown_by: [refusals-recorded, alarms-answered, log-verified]
    left_to: The infrastructure operator must provide evidence for detection on networks and hosts.
  - id: Art.12
    title: Backup and recovery
    asks: Data can be restored, and restores are tested.
    left_to: The platform operator must provide evidence for backups and restore tests.
  - id: Art.17
    title: Incident management
    asks: Incidents are recorded, classified, followed up and reported.
    left_to: Your incident process must provide the evidence.
  - id: Art.28
    title: Third-party risk management
    asks: Risks from service providers are identified and managed.
    left_to: Your organization must maintain the register of providers.
  - id: RTS-12
    title: Logging
    asks: Events are logged in sufficient detail, and logs are protected against tampering, deletion and unauthorized access.
    population: [log-verified]
    shown_by: [log-sealed, log-verified, log-witnessed, refusals-recorded]
  - id: RTS-17
    title: Change management procedures
    asks: Approvers are independent of requesters and implementers. Procedures cover testing, rollback and emergency changes.
    population: [production-changes-approved]
    shown_by: [requester-did-not-sign, makers-did-not-sign, token-issuers-approved, policies-activated-by-others, policies-tightened, gates-let-through, gates-not-applicable, emergencies-reviewed, manual-fixes-reviewed, production-changes-approved, authors-known, standard-changes-reviewed, tests-passed, code-reviewed, fallbacks-used, exceptions-used]
  - id: RTS-21
    title: Access control procedures
    asks: Access is based on need, duties are separated, and access is reviewed at least yearly, or every six months for critical systems.
    shown_by: [access-reviewed, machines-sign-nothing, limited-roles-ended]
