//! A state of the node, and for a base backup its pages, which a thread of their own reads in the same view.
//!
//! The pages go into a local copy first, so that the view ends soon. Without room for that they go straight to the
//! store, and the view lasts as long as the upload. The thread lets go of a database that closes at once, whatever the
//! store does.

use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::exits::Purpose;
use tidegate_engine::snapshot::{Content, Snapshot, copy_pages};
use tidegate_engine::{Error as EngineError, ReadView, Store, disk};
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::reading::{Also, Reader, Reading};

use crate::base::{Base, Maker};
use crate::folder::{BASES, Folder};
use crate::found::{Found, Writer};
use crate::{Error, soundness};

/// Chunks that may wait for the store.
const CHUNKS_MAX: usize = 8;
const PAUSE: Duration = Duration::from_millis(5);

/// The open database of a node.
#[derive(Clone, Copy)]
pub(super) struct Database<'a> {
    pub store: &'a Store,
    /// True when it is being closed.
    pub stop: &'a dyn Fn() -> bool,
    /// The same for other threads. Without it the caller's thread reads the pages.
    pub shared: Option<&'a EngineSlot>,
}

/// See the module's head.
pub(super) struct Capture {
    pub reading: Reading,
    /// What is still to come of it. The thread ends when this is dropped.
    rest: Option<(Receiver<Part>, Arc<()>)>,
}

/// What the thread sends: `State` and `Holds`, then `Copy` or else chunks and their end. Or `Failed` at any time.
enum Part {
    State(Box<Reading>),
    Holds(Fingerprint),
    Copy(Snapshot),
    Chunk(Vec<u8>),
    End(Content),
    Failed(EngineError),
}

/// The thread's end.
struct Sending {
    parts: SyncSender<Part>,
    wanted: Weak<()>,
    engine: EngineSlot,
}

impl Database<'_> {
    /// The state after the one that `reader` has read last.
    pub(super) fn next(self, reader: &mut Reader, also: Also) -> Result<Capture, EngineError> {
        let Some(engine) = self.shared.filter(|_| also == Also::Copy) else {
            return reader.read(self.store, also, self.stop).map(Capture::from);
        };
        let capture = Capture::begin(engine, Some(reader.again()))?;
        *reader = Reader::after(capture.reading.mark, capture.reading.opening);
        Ok(capture)
    }

    /// The present state with its pages, and no way to it.
    pub(super) fn whole(self) -> Result<Capture, EngineError> {
        match self.shared {
            Some(engine) => Capture::begin(engine, None),
            None => Reader::first(self.store, self.stop).map(Capture::from),
        }
    }
}

impl From<Reading> for Capture {
    fn from(reading: Reading) -> Self {
        Self {
            reading,
            rest: None,
        }
    }
}

impl Capture {
    /// Waits only until the state is known.
    fn begin(engine: &EngineSlot, reader: Option<Reader>) -> Result<Self, EngineError> {
        let ((parts, arriving), wanted) = (sync_channel(CHUNKS_MAX), Arc::new(()));
        let sending = Sending {
            parts,
            wanted: Arc::downgrade(&wanted),
            engine: engine.clone(),
        };
        tidegate_node::threads::spawn(move || {
            if let Err(error) = sending.read(reader) {
                sending.parts.send(Part::Failed(error)).ok();
            }
        })?;
        match arriving.recv() {
            Ok(Part::State(reading)) => Ok(Self {
                reading: *reading,
                rest: Some((arriving, wanted)),
            }),
            Ok(Part::Failed(error)) => Err(error),
            _ => Err(EngineError::Closed),
        }
    }

    /// It has pages. Those that went straight to the store are gone after one attempt.
    pub(super) fn can_be_written(&self) -> bool {
        self.reading.copy.is_some() || self.rest.is_some()
    }

    /// Writes it as a base backup. `follows`: the way to it, if log segments lead there.
    pub(super) fn write(
        &mut self,
        folder: &Folder,
        maker: &Maker,
        follows: &str,
    ) -> Result<Found, Error> {
        let Some((parts, _wanted)) = self.rest.take() else {
            return folder.write_base(BASES, maker, &self.reading, follows);
        };
        let mut upload: Option<Writer> = None;
        for part in parts {
            match part {
                Part::Holds(holds) => self.reading.holds = Some(holds),
                Part::Copy(copy) => {
                    self.reading.copy = Some(copy);
                    return folder.write_base(BASES, maker, &self.reading, follows);
                }
                Part::Chunk(chunk) => {
                    if let (None, Some(holds)) = (&upload, &self.reading.holds) {
                        let base = Base::of(maker, &self.reading, holds, follows);
                        upload = Writer::start(folder.site(), BASES, base)?;
                    }
                    match &mut upload {
                        Some(writer) => writer.append(&chunk)?,
                        None => return folder.base_backup(BASES, self.reading.mark),
                    }
                }
                Part::End(content) => {
                    let writer = upload.ok_or_else(|| Error::failed("no pages were read"))?;
                    return writer.complete_with(content);
                }
                Part::Failed(error) => return Err(Error::failed(error)),
                Part::State(_) => {}
            }
        }
        Err(Error::failed("it was interrupted"))
    }
}

impl Sending {
    fn read(&self, reader: Option<Reader>) -> Result<(), EngineError> {
        let engine = self.engine.get().ok_or(EngineError::Closed)?;
        let (store, stop) = (engine.store(), || self.is_over());
        let mut connection = store.reader_for(Purpose::Archive)?;
        let mut view = ReadView::begin_long(&mut connection, store.gate())?;
        let reading = match reader {
            Some(mut reader) => reader.read_in(&mut view, store, Also::Nothing, &stop)?,
            None => Reading::of_view(&mut view, store)?,
        };
        self.send(Part::State(Box::new(reading)), &|| Ok(()))?;
        soundness::check(&mut view, &engine, &self.engine)?;
        let holds = Fingerprint::read(&mut view, &stop)?;
        soundness::permit(store, Purpose::Backup)?;
        self.send(Part::Holds(holds), &|| Ok(()))?;
        match Snapshot::take_in(&mut view, store, &stop) {
            Ok(copy) => return self.send(Part::Copy(copy), &|| Ok(())),
            Err(EngineError::NoSpace(_)) => {}
            Err(error) => return Err(error),
        }
        // No checkpoint empties the write-ahead log while the view lasts, and writes need the room more.
        let log_bytes_max = store.log_bytes() + disk::space(store.dir())?.free_bytes / 2;
        let has_room = || match store.log_bytes() <= log_bytes_max {
            true => Ok(()),
            false => Err(EngineError::NoSpace(format!(
                "the write-ahead log has taken half of the free space at {} during the upload: enlarge the volume",
                store.dir().display()
            ))),
        };
        let content = copy_pages(&mut view, &mut |chunk| {
            self.send(Part::Chunk(chunk.to_vec()), &has_room)
        })?;
        self.send(Part::End(content), &has_room)
    }

    fn is_over(&self) -> bool {
        self.wanted.strong_count() == 0 || self.engine.get().is_none()
    }

    fn send(
        &self,
        mut part: Part,
        may_wait: &dyn Fn() -> Result<(), EngineError>,
    ) -> Result<(), EngineError> {
        while !self.is_over() {
            may_wait()?;
            match self.parts.try_send(part) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Full(again)) => part = again,
                Err(TrySendError::Disconnected(_)) => break,
            }
            std::thread::sleep(PAUSE);
        }
        Err(EngineError::Closed)
    }
}
