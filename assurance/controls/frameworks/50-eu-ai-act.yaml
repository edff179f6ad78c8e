schema: gatehouse.controls/v1
framework: eu-ai-act
title: EU AI Act
edition: Regulation (EU) 2024/1689, Articles 9 to 19, for providers of high-risk systems
note: Applies to Annex III high-risk systems from December 2, 2027, and to Annex I systems from August 2, 2028. This is not legal advice.
controls:
  - id: Art.9
    title: Lifecycle risk management
    asks: Risks are identified, assessed and mitigated, and the system is tested against predefined metrics.
    population: [models-measured]
    shown_by: [gates-let-through, gates-not-applicable, models-measured, bound-to-what-was-signed]
    left_to: The provider must maintain the risk register, including residual risks.
  - id: Art.10
    title: Data governance
    asks: The origin and preparation of training, validation and test data are documented, and the data is examined for bias.
    shown_by: [models-data-named]
    left_to: Gatehouse identifies training data by name and digest. The provider must document how the data was collected, prepared and examined.
  - id: Art.11
    title: Technical documentation
    asks: Up-to-date documentation describes the system, its versions and its changes.
    shown_by: [models-described, bound-to-what-was-signed, evidence-attached]
    left_to: Model cards are part of the documentation, and evidence packs provide the version and change history. The provider must supply the rest.
  - id: Art.12
    title: Automatic record keeping
    asks: Throughout its lifetime, the system logs events that help identify risks and substantial modifications.
    shown_by: [log-sealed, outcomes-recorded, policies-activated-by-event]
    left_to: Logs of the system's decisions are stored where the system runs, outside Gatehouse.
  - id: Art.13
    title: Transparency for users
    asks: Instructions describe the system's purpose, accuracy and limitations.
    shown_by: [models-described]
    left_to: The model card covers the model. The provider must write and distribute the instructions for the system.
  - id: Art.14
    title: Human oversight
    asks: Competent people can understand, override and stop the system.
    population: [models-validated]
    shown_by: [signed-by-people, models-validated]
    left_to: The deployer must provide evidence for oversight during operation.
  - id: Art.15
    title: Accuracy, robustness and security
    asks: Accuracy is declared and measured, and the system is resilient to errors and attacks.
    shown_by: [models-measured, gates-let-through, gates-not-applicable, digests-compared]
  - id: Art.16
    title: Provider obligations
    asks: The provider ensures that the system meets the requirements and can demonstrate this.
    left_to: The provider's declaration, marking and registration are handled outside Gatehouse.
  - id: Art.17
    title: Quality management system
    asks: Written procedures cover changes, accountability, and testing before, during and after development.
    population: [models-changed-by-request]
    shown_by: [environments-governed, policies-activated-by-event, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, tiers-lowered, evidence-attached, models-changed-by-request]
    left_to: The provider must supply the rest of the quality management system.
  - id: Art.18
    title: Ten-year document retention
    asks: Documentation remains available to the authorities for ten years.
    left_to: Gatehouse never deletes audit events automatically. The operator must show that they are retained for ten years.
  - id: Art.19
    title: Six-month log retention
    asks: Automatically generated logs are retained as long as their purpose requires, and for at least six months.
    population: [log-verified]
    shown_by: [log-sealed, log-verified]
    left_to: The system's own logs are stored where the system runs, outside Gatehouse.
