schema: gatehouse.controls/v1
framework: 21-cfr-11
title: 21 CFR Part 11
edition: Electronic records and electronic signatures, subparts B and C
note: Covers records and signatures created in Gatehouse. Titles and requirements are paraphrased.
controls:
  - id: 11.10(a)
    title: System validation
    asks: The system is shown to work as intended and to detect altered records.
    shown_by: [log-verified]
    left_to: Your organization must validate this installation. The Gatehouse test suite can be part of the validation.
  - id: 11.10(b)
    title: Copies for inspection
    asks: Accurate and complete copies are available in human-readable and electronic form.
    shown_by: [log-sealed]
  - id: 11.10(c)
    title: Record protection
    asks: Records can be retrieved accurately throughout their retention period.
    shown_by: [log-verified, log-witnessed]
    left_to: The platform operator must provide evidence for backups and their retention.
  - id: 11.10(d)
    title: Limited system access
    asks: Only authorized individuals can access the system.
    shown_by: [roles-recorded, leavers-hold-nothing, refusals-recorded]
  - id: 11.10(e)
    title: Audit trail
    asks: User actions are recorded automatically with a timestamp, without obscuring earlier records.
    population: [log-verified]
    shown_by: [log-sealed, log-verified, outcomes-recorded]
  - id: 11.10(f)
    title: Enforced sequence of steps
    asks: The system enforces the permitted sequence of steps.
    population: [production-changes-approved]
    shown_by: [approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, signed-before-deployment]
  - id: 11.10(g)
    title: Authority checks
    asks: Only authorized individuals can sign, change records or perform operations.
    population: [signed-by-people]
    shown_by: [refusals-recorded, signed-by-people, access-reviewed]
  - id: 11.10(i)
    title: Training
    asks: The people who develop, maintain and use the system have the necessary education and training.
    left_to: Your organization must provide the training records.
  - id: 11.10(j)
    title: Accountability for signatures
    asks: A written policy holds individuals responsible for what they sign.
    left_to: Your organization must provide the policy.
  - id: "11.50"
    title: Signature details
    asks: Signed records show the signer's printed name and the time and meaning of the signature, on screen and in print.
    shown_by: [signatures-complete]
  - id: "11.70"
    title: Signatures are linked to their records
    asks: A signature cannot be transferred from one record to another.
    shown_by: [signatures-complete, bound-to-what-was-signed]
  - id: "11.100"
    title: Unique signatures
    asks: Each signature belongs to one individual, whose identity was verified before it was assigned.
    shown_by: [signed-by-people, machines-sign-nothing]
    left_to: Your organization must verify each user's identity before creating their account.
  - id: "11.200"
    title: Two-component signatures
    asks: Signing requires at least two identification components, such as a username and a password.
    shown_by: [signed-by-people]
    left_to: Authentication strength depends on your identity provider. Its administrator must provide the settings as evidence.
  - id: "11.300"
    title: Username and password controls
    asks: Credentials are unique, checked periodically, and disabled if they are lost.
    population: [tokens-run-out]
    shown_by: [leavers-hold-nothing, tokens-run-out]
    left_to: The identity provider's administrator must provide evidence for its password rules.
