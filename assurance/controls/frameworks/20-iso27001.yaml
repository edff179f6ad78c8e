schema: gatehouse.controls/v1
framework: iso27001
title: ISO/IEC 27001
edition: Annex A of the edition of 2022
note: The controls related to releases. Titles and requirements are paraphrased.
controls:
  - id: A.5.3
    title: Separation of duties
    asks: No single person can request a change, approve it and set the approval rules.
    population: [production-changes-approved]
    shown_by: [requester-did-not-sign, makers-did-not-sign, token-issuers-approved, policies-activated-by-others, policies-tightened, roles-given-by-others, access-reviewed, production-changes-approved, authors-known, standard-changes-reviewed]
  - id: A.5.15
    title: Access control
    asks: Access for users and service accounts follows rules based on business requirements.
    population: [environments-governed]
    shown_by: [roles-recorded, machines-sign-nothing, environments-governed]
    left_to: Your organization must provide the written access policy.
  - id: A.5.18
    title: Access rights management
    asks: Access is granted by an authorized person, reviewed regularly, and removed when a role or contract ends.
    population: [access-reviewed]
    shown_by: [roles-recorded, leavers-hold-nothing, limited-roles-ended, access-reviewed]
  - id: A.5.28
    title: Evidence collection
    asks: Records are collected and preserved so that they can be relied on later.
    population: [log-verified]
    shown_by: [log-sealed, log-verified, log-witnessed]
  - id: A.5.33
    title: Record protection
    asks: Records are protected from loss, falsification and unauthorized access throughout their retention period.
    population: [log-verified]
    shown_by: [log-sealed, log-verified]
    left_to: The platform operator must provide evidence for backups and retention requirements.
  - id: A.8.2
    title: Privileged access
    asks: Administrative access is restricted, explicitly authorized and reviewed.
    shown_by: [access-reviewed, roles-given-by-others, tokens-run-out]
  - id: A.8.9
    title: Configuration management
    asks: The intended configuration is documented and compared with the live state.
    shown_by: [digests-compared, bound-to-what-was-signed, policies-activated-by-event, outside-changes, environments-watched]
  - id: A.8.15
    title: Logging
    asks: Actions, including denied ones, are logged with their actor, time and source. Log entries cannot be changed or deleted without detection.
    population: [log-verified]
    shown_by: [log-sealed, log-verified, log-witnessed, refusals-recorded, roles-recorded]
  - id: A.8.17
    title: Clock synchronization
    asks: The clocks of systems that write logs are synchronized with an approved source.
    population: [log-witnessed]
    shown_by: [alarms-answered, log-witnessed]
    left_to: Gatehouse raises an alert if its clock differs from its witnesses' clocks. The infrastructure operator must provide evidence for time synchronization.
  - id: A.8.31
    title: Separation of environments
    asks: Development and testing are separate from production, and changes reach production only through the defined process.
    population: [production-changes-approved]
    shown_by: [production-apart, tried-before-production, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, outside-changes, environments-watched]
  - id: A.8.32
    title: Change management
    asks: Changes, including emergency changes, are requested, assessed, tested, authorized and recorded, and can be rolled back.
    population: [production-changes-approved]
    shown_by:
      - reasons-given
      - approved-before-deployment
      - production-changes-approved
      - standard-changes
      - unprotected-production
      - tiers-lowered
      - requester-did-not-sign
      - makers-did-not-sign
      - token-issuers-approved
      - gates-let-through
      - gates-not-applicable
      - evidence-attached
      - tried-before-production
      - authors-known
      - tests-passed
      - code-reviewed
      - fallbacks-used
      - outside-changes
      - environments-watched
      - exceptions-used
      - outcomes-recorded
      - emergencies-reviewed
      - manual-fixes-reviewed
