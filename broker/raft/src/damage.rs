//! Damage in a group's snapshot, or in the files that its machine keeps beside it.
//!
//! It costs one member of one group: the group's owner stops it and calls [`crate::Groups::discard_damaged`].

use std::io;

use tokio::sync::watch;

use crate::Group;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Damage {
    #[default]
    None,
    /// The member still votes, but leads only if no other can.
    Latent,
    /// The member applies no more entries.
    Fatal,
}

/// Whether stored bytes have changed or are missing. A lack of space or of file descriptors is no damage.
pub fn is_damage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
    ) || rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::IO)
}

/// The worst damage that one member has met. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Found(watch::Sender<Damage>);

impl Found {
    pub(super) fn raise(&self, damage: Damage) {
        self.0.send_if_modified(|worst| {
            let is_worse = damage > *worst;
            *worst = damage.max(*worst);
            is_worse
        });
    }

    pub(super) fn get(&self) -> Damage {
        *self.0.borrow()
    }

    pub(super) fn watch(&self) -> watch::Receiver<Damage> {
        self.0.subscribe()
    }
}

impl Group {
    /// Closed for a group in memory.
    pub fn damage(&self) -> watch::Receiver<Damage> {
        let found = self
            .replicated
            .as_ref()
            .map(|group| group.applier.damage().clone());
        found.unwrap_or_default().watch()
    }

    /// Reports [`Damage::Latent`].
    pub fn report_damage(&self) {
        if let Some(replicated) = &self.replicated {
            replicated.applier.damage().raise(Damage::Latent);
        }
    }
}
