"""Optuna with its storage in MySQL: a study of two workers, its queries, and a check for migrations."""

import os

import optuna  # type: ignore[import-not-found]

optuna.logging.set_verbosity(optuna.logging.WARNING)
storage = optuna.storages.RDBStorage(
    f"mysql+pymysql://app:secret@127.0.0.1:{os.environ['TIDEGATE_MYSQL_PORT']}/tidegate", heartbeat_interval=1
)


def depth(trial: optuna.Trial) -> float:
    tide: float = trial.suggest_float("tide", -3, 3)
    trial.set_user_attr("port", trial.suggest_categorical("port", ["Kiel", "Århus"]))
    trial.report(float("inf"), 0)
    return tide**2


study = optuna.create_study(study_name="harbour", storage=storage)
study.enqueue_trial({"tide": 0})
study.optimize(depth, n_trials=12, n_jobs=2)
assert study.best_value == 0
assert [summary.n_trials for summary in optuna.get_all_study_summaries(storage)] == [12]
optuna.copy_study(from_study_name="harbour", from_storage=storage, to_storage=storage, to_study_name="copy")
storage.upgrade()
optuna.delete_study(study_name="harbour", storage=storage)
assert optuna.get_all_study_names(storage) == ["copy"]
print("all steps passed")
