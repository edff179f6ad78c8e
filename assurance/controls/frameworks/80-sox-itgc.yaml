schema: gatehouse.controls/v1
framework: sox-itgc
title: SOX ITGC
edition: IT general controls for section 404 of the Sarbanes-Oxley Act
note: The act prescribes no controls, so Gatehouse assigns the IDs. Map them to your own control matrix. This is not legal advice.
controls:
  - id: CM-1
    title: Change authorization
    asks: Changes are documented and approved before they reach production.
    shown_by: [production-changes-approved, reasons-given, approved-before-deployment, signed-before-deployment, bound-to-what-was-signed, standard-changes, unprotected-production, tiers-lowered, outside-changes, environments-watched, exceptions-used]
    left_to: Management must identify the systems that affect financial reporting.
  - id: CM-2
    title: Change testing
    asks: Changes are tested before they reach production, and the results are retained.
    population: [tests-passed]
    shown_by: [gates-let-through, gates-not-applicable, evidence-attached, tried-before-production, tests-passed, exceptions-used]
    left_to: Business owners must provide evidence for user acceptance tests.
  - id: CM-3
    title: Separation of duties
    asks: Nobody develops, approves and deploys a change alone.
    shown_by: [production-changes-approved, requester-did-not-sign, makers-did-not-sign, token-issuers-approved, policies-activated-by-others, policies-tightened, unprotected-production, tiers-lowered, authors-known, standard-changes-reviewed, code-reviewed, fallbacks-used]
    left_to: The infrastructure operator must show who has direct access to production.
  - id: CM-4
    title: Emergency changes
    asks: Emergency changes are reviewed promptly after deployment.
    shown_by: [outcomes-recorded, emergencies-reviewed, manual-fixes-reviewed, exceptions-used]
  - id: CM-5
    title: Complete list of changes
    asks: Every production change is recorded, and unauthorized changes are detected.
    population: [outcomes-recorded, environments-watched]
    shown_by: [outcomes-recorded, digests-compared, log-sealed, outside-changes, environments-watched]
    left_to: The owners of databases and other systems that Gatehouse does not watch must list their changes.
  - id: AC-1
    title: Access provisioning and removal
    asks: Access is authorized before it is granted, and removed when it is no longer needed.
    shown_by: [roles-recorded, roles-given-by-others, leavers-hold-nothing, limited-roles-ended]
    left_to: This covers roles in Gatehouse. Your organization must provide the list of people who left, and evidence for other systems.
  - id: AC-2
    title: Access reviews
    asks: Access, including privileged access, is reviewed periodically.
    shown_by: [access-reviewed]
    left_to: The owners of other systems must provide their access reviews.
  - id: AC-3
    title: Service accounts and credentials
    asks: Service accounts are restricted to their purpose, and credentials expire.
    shown_by: [machines-sign-nothing, tokens-run-out]
    left_to: The identity provider's administrator must provide the authentication settings.
  - id: OP-1
    title: Logging and monitoring
    asks: Activity is logged, the log is protected, and alerts are resolved.
    shown_by: [log-verified, log-sealed, refusals-recorded, alarms-answered]
  - id: OP-2
    title: Scheduled jobs and backups
    asks: Scheduled jobs are monitored, data is backed up, and restores are tested.
    left_to: The platform operator must provide the evidence.
  - id: PD-1
    title: Program development
    asks: New systems and data conversions are authorized, tested and accepted.
    left_to: The project's sponsor must provide the evidence.
