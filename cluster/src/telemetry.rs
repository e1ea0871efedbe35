//! Logs: text on a terminal, JSON otherwise, always on standard error.

use std::io::IsTerminal;

use tidegate_engine::tenant::SPAN;
use tidegate_node::config::{LogConfig, LogFormat};
use tidegate_node::stderr::{Kind, Lines};
use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::fmt::format::{JsonFields, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormattedFields, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::{SubscriberInitExt, TryInitError};

/// Libraries that are heard in full only when the level names them: what the consensus says at each step is for its
/// own authors, and the engine writes down every statement with its values.
///
/// For every heartbeat that does not reach a member the consensus has an error; `tidegate status` says who is away.
const QUIET: [(&str, &str); 3] = [
    ("openraft", "error"),
    ("openraft::replication", "off"),
    ("turso_core", "warn"),
];

/// Why logging could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The filter does not parse.
    #[error("log.level: {0}")]
    Filter(#[from] ParseError),
    /// Another one may have been installed before.
    #[error("logging: {0}")]
    Init(#[from] TryInitError),
}

/// Installs the process's log output. Call it once, from main.
///
/// The thread that logs a line writes it, so nothing needs a flush at exit. Only `tidegate serve` adds a queue.
pub fn init(config: &LogConfig) -> Result<(), Error> {
    let filter = filter(config)?;
    let terminal = std::io::stderr().is_terminal();
    let json = match config.format {
        LogFormat::Auto => !terminal,
        LogFormat::Text => false,
        LogFormat::Json => true,
    };
    let registry = tracing_subscriber::registry().with(filter);
    let layer = tracing_subscriber::fmt::layer().with_writer(StandardError);
    if json {
        let layer = layer.json().flatten_event(true).with_current_span(false);
        registry
            .with(layer.with_span_list(false).map_event_format(WithDatabase))
            .try_init()?;
    } else {
        let layer = layer.with_ansi(terminal).with_target(false).compact();
        registry.with(layer).try_init()?;
    }
    Ok(())
}

/// Parses `log.level`.
pub(crate) fn filter(config: &LogConfig) -> Result<EnvFilter, ParseError> {
    let mut level = config.level.clone();
    for (library, its_level) in QUIET {
        let crate_name = library.split("::").next().unwrap_or(library);
        let is_quieter = its_level == "warn" && matches!(&*config.level, "error" | "off");
        if !config.level.contains(crate_name) && !is_quieter {
            level = format!("{level},{library}={its_level}");
        }
    }
    EnvFilter::try_new(&level)
}

/// Tells audit lines from others. The formatting layer passes each event in one write.
struct StandardError;

impl MakeWriter<'_> for StandardError {
    type Writer = Lines;

    fn make_writer(&self) -> Lines {
        Lines(Kind::Other)
    }

    fn make_writer_for(&self, metadata: &Metadata<'_>) -> Lines {
        match metadata.target() {
            "audit" => Lines(Kind::Audit),
            _ => Lines(Kind::Other),
        }
    }
}

/// Adds the field `database` to the JSON lines of a named database.
struct WithDatabase<F>(F);

impl<S, F> FormatEvent<S, JsonFields> for WithDatabase<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    F: FormatEvent<S, JsonFields>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, JsonFields>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> std::fmt::Result {
        let span = context
            .event_scope()
            .and_then(|mut all| all.find(|it| it.name() == SPAN));
        let field = span.and_then(|span| {
            let extensions = span.extensions();
            let object = extensions.get::<FormattedFields<JsonFields>>()?;
            Some(object.strip_prefix('{')?.strip_suffix('}')?.to_owned())
        });
        let Some(field) = field.filter(|_| event.fields().all(|it| it.name() != SPAN)) else {
            return self.0.format_event(context, writer, event);
        };
        let mut line = String::new();
        self.0
            .format_event(context, Writer::new(&mut line), event)?;
        let open = line.strip_suffix("}\n").ok_or(std::fmt::Error)?;
        writeln!(writer, "{open},{field}}}")
    }
}
