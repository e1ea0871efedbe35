//! SLEEP. The connection waits between two steps, so no thread of the engine does.

use std::time::{Duration, Instant};

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::{convert, errors};

use super::Execution;

/// How soon a kill or a time limit is noticed.
const CHECK_EVERY: Duration = Duration::from_millis(20);
/// A client that has left is noticed only afterwards.
const SLEEP_MAX: Duration = Duration::from_hours(24);

impl Execution<'_> {
    pub(super) async fn sleep(&mut self, seconds: &Value) -> Result<Value, MysqlError> {
        let time = convert::number(seconds).and_then(|it| Duration::try_from_secs_f64(it).ok());
        let Some(time) = time.filter(|time| *time <= SLEEP_MAX) else {
            let message = format!(
                "Incorrect arguments to sleep (0 to {} seconds)",
                SLEEP_MAX.as_secs()
            );
            return Err(MysqlError::of(errors::WRONG_ARGUMENTS, message));
        };
        let (end, server) = (Instant::now() + time, self.session.server().clone());
        let mut engine = server.front.engine.clone();
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            // The next step fails with the reason.
            if self.session.activity().must_stop() {
                return Ok(Value::Integer(1));
            }
            self.environment
                .stay_busy(self.session, self.transaction)
                .await?;
            tokio::select! {
                () = tokio::time::sleep(left.min(CHECK_EVERY)) => continue,
                () = server.front.stopping.cancelled() => {}
                () = engine.closed() => {}
            }
            let message = "Server shutdown in progress (this node is closing its database)";
            return Err(MysqlError::of(errors::SERVER_SHUTDOWN, message));
        }
        Ok(Value::Integer(0))
    }
}
