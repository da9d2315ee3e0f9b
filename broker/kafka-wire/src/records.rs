//! [`Records`]: the record batches of one partition, as they lie in memory.

use std::{any::Any, sync::Arc};

use bytes::{Bytes, BytesMut};

/// Record batches in wire order, in one or more pieces that are never opened here. A request has
/// one piece (a slice of its frame); a reply has as many as the log handed out, and they reach the
/// socket without being joined.
#[derive(Clone, Debug, Default)]
pub struct Records {
    /// These come first.
    external: Vec<External>,
    pieces: Vec<Bytes>,
}

/// Bytes of a reply that are not in memory. A [`crate::Writer`] counts them, and the caller sends them.
#[derive(Clone, Debug)]
pub struct External {
    pub len: usize,
    /// Tells the caller where the bytes are.
    pub source: Arc<dyn Any + Send + Sync>,
}

impl Records {
    /// The batches of `external`, then those of `pieces`. Only [`crate::Writer::finish_pieces`] accepts them.
    pub fn with_external(external: Vec<External>, pieces: Vec<Bytes>) -> Self {
        Self { external, pieces }
    }

    /// Bytes in all pieces, including the external ones.
    pub fn len(&self) -> usize {
        let external: usize = self.external.iter().map(|external| external.len).sum();
        external + self.pieces.iter().map(Bytes::len).sum::<usize>()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn external(&self) -> &[External] {
        &self.external
    }

    /// The pieces that are in memory.
    pub fn pieces(&self) -> &[Bytes] {
        &self.pieces
    }

    /// All pieces in memory as one; copies only when there are several.
    pub fn into_bytes(mut self) -> Bytes {
        if self.pieces.len() == 1 {
            return self.pieces.pop().unwrap_or_default();
        }
        let mut joined = BytesMut::with_capacity(self.len());
        for piece in &self.pieces {
            joined.extend_from_slice(piece);
        }
        joined.freeze()
    }
}

impl From<Bytes> for Records {
    fn from(piece: Bytes) -> Self {
        Self::from(vec![piece])
    }
}

impl From<Vec<Bytes>> for Records {
    fn from(pieces: Vec<Bytes>) -> Self {
        Self::with_external(Vec::new(), pieces)
    }
}

/// Equal bytes are equal records, however they are cut. External bytes are compared by their source.
impl PartialEq for Records {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && self.external == other.external
            && self
                .pieces
                .iter()
                .flatten()
                .eq(other.pieces.iter().flatten())
    }
}

impl PartialEq for External {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && Arc::ptr_eq(&self.source, &other.source)
    }
}
