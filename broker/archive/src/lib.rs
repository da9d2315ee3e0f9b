//! The backup in an object store: its formats, and all requests to the store. It knows nothing of what a log contains.
//!
//! ```text
//! <timeline>/points/<number>             written last, with create-if-absent
//! <timeline>/objects/<deadline>-<id>     parcels, slabs and manifests
//! <timeline>/breaks/<number>             empty; marks a point whose time does not continue the one before
//! <timeline>/claims/<number>             only with tiered topics, with create-if-absent
//! ```
//!
//! No object is ever changed, and every byte of one is under a CRC. A missing or damaged object is an [`Error`] that names it.
#![forbid(unsafe_code)]

mod breaks;
mod bucket;
mod claims;
mod error;
mod frame;
mod head;
mod inventory;
mod location;
mod parcels;
mod pauses;
mod point;
mod read;
mod rebuild;
mod replay;
mod select;
mod slab;
mod slabs;
mod store;
mod sweep;
mod timeline;
mod upload;
mod verify;

#[cfg(test)]
mod tests;

pub use breaks::break_ms_max;
pub use bucket::Counts;
pub use error::{Error, sound};
pub use frame::crc;
pub use head::{Covered, Head, Position, Wanted};
pub use inventory::{Inventory, Loss, Lost, Needed};
pub use location::{InvalidSetting, Location};
pub use parcels::Parcels;
pub use pauses::Pauses;
pub use point::{Body, Catalog, Parcel, Piece, Point, Summary};
pub use rebuild::Ending;
pub use select::{At, Overview, Selector};
pub use slab::{Block, Chunk, Extent, Footer, Manifest, Slab};
pub use slabs::{SlabWriter, Slabs};
pub use store::Store;
pub use sweep::Sweeper;
pub use timeline::{Timeline, Written};
pub use verify::{Run, Verdict, Verified};
