schema: gatehouse.controls/v1
framework: eu-ai-act
title: EU AI Act
edition: Regulation (EU) 2024/1689, Articles 9 to 19, for providers of high-risk systems
note: High-risk systems of Annex III from 2 December 2027, of Annex I from 2 August 2028. Not legal advice.
controls:
  - id: Art.9
    title: Risks are managed over the whole life
    asks: Risks are found, judged and reduced, and the system is tested against measures that were set before.
    shown_by: [gates-let-through, models-measured, bound-to-what-was-signed]
    left_to: The register of risks, and what is left of them, is the provider's.
  - id: Art.10
    title: Data are governed
    asks: Data for training, validation and testing are known by origin and preparation, and examined for bias.
    shown_by: [models-data-named]
    left_to: Gatehouse shows which data a model was trained on, by name and digest; how they were collected, prepared and examined, the provider's data governance shows.
  - id: Art.11
    title: There is technical documentation
    asks: Documents describe the system, its versions and its changes, and are kept up to date.
    shown_by: [models-described, bound-to-what-was-signed, evidence-attached]
    left_to: Model cards are a part of the documentation; the rest is the provider's, and a pack gives it the history of versions and changes.
  - id: Art.12
    title: Events are recorded automatically
    asks: Over its life the system records events that let one see risks and substantial modifications.
    shown_by: [log-sealed, outcomes-recorded, policies-activated-by-event]
    left_to: The log of what the system decides while it is used is kept where it runs.
  - id: Art.13
    title: Users are told what they need to know
    asks: Instructions say what the system is for, how accurate it is, and where its limits are.
    shown_by: [models-described]
    left_to: The card says it of the model; the provider writes the instructions for the system and gives them.
  - id: Art.14
    title: People oversee the system
    asks: Competent people can understand it, decide against it, and stop it.
    shown_by: [signed-by-people, models-validated]
    left_to: Oversight while the system is used is shown by whoever uses it.
  - id: Art.15
    title: It is accurate, robust and secure
    asks: Accuracy is declared and measured, and the system withstands errors and attacks.
    shown_by: [models-measured, gates-let-through, digests-compared]
  - id: Art.16
    title: The provider's duties
    asks: The provider sees to it that the system meets the requirements, and can show it.
    left_to: The provider's declaration, marking and registration are outside of Gatehouse.
  - id: Art.17
    title: There is a quality management system
    asks: Written procedures cover changes, testing before, during and after development, and who answers for what.
    shown_by: [environments-governed, policies-activated-by-event, approved-before-deployment, production-changes-approved, standard-changes, unprotected-production, evidence-attached]
    left_to: The rest of the quality management system is the provider's.
  - id: Art.18
    title: Documents are kept for ten years
    asks: Documentation stays at the authorities' disposal for ten years.
    left_to: Gatehouse deletes no events of its own accord; whoever runs it shows that they are kept that long.
  - id: Art.19
    title: Logs are kept for six months at least
    asks: Automatically generated logs are kept for as long as the purpose needs, and six months at least.
    shown_by: [log-sealed, log-verified]
    left_to: The system's own logs are kept where it runs.
