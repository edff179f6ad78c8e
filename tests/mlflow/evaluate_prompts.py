"""Register prompts and score them with ``mlflow.genai.evaluate`` and code scorers.

Usage: evaluate_prompts.py PREFIX. Each line of the input names a case, and is printed when that is done.
"""

import json
import sys
from contextlib import redirect_stdout

import mlflow
from mlflow.genai import evaluate, load_prompt, register_prompt, scorer

PREFIX = sys.argv[1]
DATA = [
    {"inputs": {"question": question}, "expectations": {"word": word}}
    for question, word in (("a", "a"), ("b", "b"), ("c", "c"), ("d", "x-ray"))
]


EASY = DATA[:2]


@scorer
def length(outputs):
    return len(outputs)


@scorer
def has_word(outputs, expectations):
    return expectations["word"] in outputs


@scorer
def fragile(inputs):
    if inputs["question"] == "b":
        raise RuntimeError("The judge timed out.")
    return True


def register(case, versions=1):
    name = f"{PREFIX}-{case}"
    for number in range(int(versions)):
        register_prompt(name, f"{number}: {{{{question}}}}")
    return name


def answer_with(*uris):
    def predict(question):
        return " ".join(load_prompt(uri).format(question=question) for uri in uris)

    return predict


def score(predict, scorers=(has_word,), data=EASY, **options):
    evaluate(data=data, predict_fn=predict, scorers=list(scorers), **options)


def by_alias():
    name = register("by_alias", 2)
    mlflow.genai.set_prompt_alias(name, "candidate", 1)
    score(answer_with(f"prompts:/{name}@candidate"))
    mlflow.genai.set_prompt_alias(name, "candidate", 2)


def loaded_in_the_run():
    name = register("loaded_in_the_run")
    with mlflow.start_run():
        prompt = load_prompt(name, 1)
        score(lambda question: prompt.format(question=question))


def loaded_before_the_run():
    prompt = load_prompt(register("loaded_before_the_run"), 1)
    score(lambda question: prompt.format(question=question))


def two_prompts():
    score(answer_with(f"prompts:/{register('two_prompts')}/1", f"prompts:/{register('partner')}/1"))


def two_versions():
    name = register("two_versions", 2)
    with mlflow.start_run():
        for number in (1, 2):
            score(answer_with(f"prompts:/{name}/{number}"))


def scorer_error():
    score(answer_with(f"prompts:/{register('scorer_error')}/1"), [has_word, fragile])


def predict_error():
    answer = answer_with(f"prompts:/{register('predict_error')}/1")

    def predict(question):
        text = answer(question)
        if question == "b":
            raise RuntimeError("The model timed out.")
        return text

    score(predict)


def failed_run():
    name = register("failed_run")
    with mlflow.start_run():
        score(answer_with(f"prompts:/{name}/1"))
        mlflow.end_run("FAILED")


def numeric():
    score(answer_with(f"prompts:/{register('numeric')}/1"), [length])


def unfinished():
    name = register("unfinished")
    with mlflow.start_run() as run:
        score(answer_with(f"prompts:/{name}/1"))
    mlflow.MlflowClient().update_run(run.info.run_id, "RUNNING")


def unpinned():
    name = register("unpinned")
    with mlflow.start_run():
        score(lambda question: question)
        mlflow.set_tag(
            "mlflow.linkedPrompts", json.dumps([{"name": name, "version": "@candidate"}])
        )


def edit(name, temperature=""):
    if temperature:
        mlflow.genai.set_prompt_model_config(
            f"{PREFIX}-{name}", 1, {"temperature": float(temperature)}
        )
    else:
        mlflow.genai.delete_prompt_model_config(f"{PREFIX}-{name}", 1)


def run(name, data="easy", threshold="", user="job", number="1"):
    """Evaluate a version. On the hard data, it scores 0.75."""
    options = {"quality_criteria": f"has_word >= {threshold}"} if threshold.strip("-") else {}
    with mlflow.start_run(tags={"mlflow.user": user}):
        predict = answer_with(f"prompts:/{PREFIX}-{name}/{number}")
        score(predict, data=EASY if data == "easy" else DATA, **options)


if __name__ == "__main__":
    mlflow.set_experiment(PREFIX)
    for line in sys.stdin:
        case, *arguments = line.split()
        with redirect_stdout(sys.stderr):
            globals()[case](*arguments)
        sys.stdout.write(line)
        sys.stdout.flush()
