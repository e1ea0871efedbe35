//! Shows on a terminal how far a long command is, and how long its present step will take.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use tidegate_databases::Name;
use tidegate_engine::progress::Progress;
use tidegate_node::bodies::admin::CopyProgress;
use tidegate_shell::address::Node;
use tidegate_shell::meter::Meter;

/// Nothing is shown of work that is done within this time.
const SHOWN_EVERY: Duration = Duration::from_millis(500);

/// One line on standard error, which is erased when this is dropped.
pub(crate) struct Shown {
    pub progress: Arc<Progress>,
    drawing: Option<(Sender<()>, JoinHandle<()>)>,
}

impl Shown {
    pub fn begin() -> Self {
        let progress = Arc::new(Progress::default());
        let drawing = Meter::on_terminal().and_then(|mut meter| {
            let ((working, over), progress) = (mpsc::channel(), progress.clone());
            let thread = std::thread::Builder::new().spawn(move || {
                while over.recv_timeout(SHOWN_EVERY) == Err(RecvTimeoutError::Timeout) {
                    meter.draw(&progress.now().to_string());
                }
            });
            Some((working, thread.ok()?))
        });
        Self { progress, drawing }
    }
}

impl Drop for Shown {
    fn drop(&mut self) {
        if let Some((working, thread)) = self.drawing.take() {
            drop(working);
            thread.join().ok();
        }
    }
}

/// Waits for a request, and shows what the cluster reports of the new database `name`, or else of its backups.
pub(crate) async fn watched<T>(
    node: &Node,
    name: Option<&Name>,
    request: impl Future<Output = T>,
) -> T {
    watched_or(&Progress::default(), node, name, request).await
}

/// Does the same, and shows `own` until the cluster reports something.
pub(crate) async fn watched_or<T>(
    own: &Progress,
    node: &Node,
    name: Option<&Name>,
    request: impl Future<Output = T>,
) -> T {
    let Some(mut meter) = Meter::on_terminal() else {
        return request.await;
    };
    let mut path = "/admin/v1/progress".to_owned();
    path.extend(name.map(|name| format!("?name={name}")));
    let (mut request, mut may_ask) = (Box::pin(request), true);
    loop {
        let look = async {
            tokio::time::sleep(SHOWN_EVERY).await;
            match may_ask {
                true => crate::answers::get::<CopyProgress>(node, &path).await.ok(),
                false => None,
            }
        };
        let answer = tokio::select! {
            done = &mut request => return done,
            answer = look => answer,
        };
        // An earlier release lacks the route, and a token may lack the role.
        may_ask = answer.is_some();
        match answer.and_then(|it| it.progress) {
            Some(line) => meter.draw(&line),
            None => meter.draw(&own.now().to_string()),
        }
    }
}

/// Shows the progress of work that blocks.
pub(crate) fn shown<T>(work: impl FnOnce(&Arc<Progress>) -> T) -> T {
    work(&Shown::begin().progress)
}
