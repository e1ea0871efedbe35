"""Installs an earlier schema of MLflow, or uses the present one: mlflow_steps.py earlier|use URL"""

import sys
from importlib import import_module

step, url = sys.argv[1:]
if step == "earlier":
    engine = import_module("sqlalchemy").create_engine(url)
    import_module("mlflow.store.tracking.dbmodels.initial_models").Base.metadata.create_all(engine)
    config = import_module("mlflow.store.db.utils")._get_alembic_config(url)
    import_module("alembic.command").upgrade(config, "+5")
else:
    client = import_module("mlflow").MlflowClient(url)
    experiment = client.create_experiment("tides")
    client.log_metric(client.create_run(experiment).info.run_id, "height", 2.5)
    print([run.data.metrics for run in client.search_runs([experiment], "metrics.height > 2")])
