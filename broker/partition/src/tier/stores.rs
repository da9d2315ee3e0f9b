//! Chooses the object store that has an object.

use std::ops::Range;

use archive::{Block, Chunk, Error, Footer, Manifest, Slab, Store};
use bytes::Bytes;
use model::archive::{LogKey, ManifestRef};

use super::footer::Extra;

/// The object stores of a broker. A read asks `own` first, and `parent` if that fails. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Stores {
    pub own: Option<Store>,
    /// The store from which the cluster was restored. It is only read.
    pub parent: Option<Store>,
}

impl Stores {
    /// # Errors
    /// No store gives the object.
    pub async fn manifest(&self, manifest: &ManifestRef) -> Result<Manifest, Error> {
        self.read(|store| store.manifest(manifest)).await
    }

    /// # Errors
    /// No store gives the object.
    pub async fn footer(&self, slab: &Slab) -> Result<Footer, Error> {
        self.read(|store| store.footer(slab)).await
    }

    /// # Errors
    /// No store gives the object.
    pub async fn block(&self, slab: &Slab, block: &Block) -> Result<Chunk, Error> {
        self.read(|store| store.block(slab, block)).await
    }

    /// A lost manifest, from the footers of its slabs. `None` if no store has them all.
    ///
    /// # Errors
    /// A request has failed.
    pub async fn rebuild(
        &self,
        log: LogKey,
        lost: &ManifestRef,
    ) -> Result<Option<Manifest>, Error> {
        for store in self.own.iter().chain(&self.parent) {
            if let Some(rebuilt) = store.rebuild(log, lost, ending).await? {
                return Ok(Some(rebuilt));
            }
        }
        Ok(None)
    }

    pub(super) async fn unchecked(&self, slab: &Slab, range: Range<u64>) -> Result<Bytes, Error> {
        self.read(|store| store.unchecked(slab, range.clone()))
            .await
    }

    /// The stores in the order that saves a request. Only an object of another timeline can be in the parent.
    pub(super) fn ordered(&self, is_inherited: bool) -> Self {
        let Self { own, parent } = self.clone();
        match is_inherited {
            true => Self {
                own: parent,
                parent: own,
            },
            false => Self {
                own: own.or(parent),
                parent: None,
            },
        }
    }

    /// An object counts as missing or damaged only if every store says so.
    async fn read<'a, T, F>(&'a self, read: impl Fn(&'a Store) -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut failure: Option<Error> = None;
        for store in [&self.own, &self.parent] {
            let Some(store) = store else { continue };
            match read(store).await {
                Ok(found) => return Ok(found),
                Err(error) => {
                    let keeps = |first: &Error| !first.is_damage() || error.is_damage();
                    failure = failure.filter(keeps).or(Some(error));
                }
            }
        }
        Err(failure.unwrap_or_else(|| {
            Error::new(
                "the records are in an object store, and this broker has none: set millrace.object.store.url",
            )
        }))
    }
}

fn ending(extra: Bytes) -> Option<(i64, Option<i64>)> {
    let extra = Extra::decode(extra)?;
    let waits_from = extra.waits.oldest().map(|offset| offset.0);
    Some((extra.epochs.last()?.0.0.into(), waits_from))
}
