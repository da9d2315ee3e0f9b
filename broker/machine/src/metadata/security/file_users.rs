//! The names in the brokers' users files. A name that leaves a file is deleted like any other user. Needs level 11.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::BrokerId;
use serde::{Deserialize, Serialize};

use super::account;
use crate::metadata::image::Image;

pub type FileNames = OrdSet<Arc<str>>;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FileUsers {
    /// Files may differ between brokers, so a name that one file has never had is not deleted.
    by_broker: OrdMap<BrokerId, FileNames>,
    /// How often each name of a file was deleted. The count tells a user from a later one of its name.
    deletions: OrdMap<Arc<str>, u64>,
    /// The names that have left a file, and that no file has gained since.
    removed: FileNames,
}

impl FileUsers {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The names that the broker has last reported.
    pub fn of_broker(&self, broker: BrokerId) -> FileNames {
        self.by_broker.get(&broker).cloned().unwrap_or_default()
    }

    /// Whether a line of this name is outdated. Its user has lost its permissions, so a login would get every right.
    pub fn is_removed(&self, user: &str) -> bool {
        self.removed.contains(user)
    }

    /// Whether a file has ever had this name.
    pub fn knows(&self, user: &str) -> bool {
        self.deletions.contains_key(user)
    }

    pub fn deletions(&self, user: &str) -> u64 {
        self.deletions.get(user).copied().unwrap_or_default()
    }

    pub(in crate::metadata) fn count_deletion(&mut self, user: &str) {
        *self.deletions.entry(user.into()).or_default() += 1;
    }

    pub(super) fn forget_user(&mut self, user: &str) {
        if self.knows(user) {
            self.count_deletion(user);
        }
    }

    pub(in crate::metadata) fn forget_broker(&mut self, broker: BrokerId) {
        self.by_broker.remove(&broker);
    }

    /// The files of a restored cluster have no past.
    pub(in crate::metadata) fn forget_brokers(&mut self) {
        self.by_broker.clear();
    }
}

/// A stored user of the same name has replaced the user of the file, and stays.
pub(super) fn report(image: &mut Image, broker: BrokerId, names: FileNames) {
    let before = image.security.file_users.of_broker(broker);
    for name in before.iter().filter(|name| !names.contains(*name)) {
        let is_first = image
            .security
            .file_users
            .removed
            .insert(Arc::clone(name))
            .is_none();
        if is_first && !image.users.contains_key(name) {
            account::erase(image, name);
        }
    }
    let users = &mut image.security.file_users;
    for name in names.iter().filter(|name| !before.contains(*name)) {
        users.deletions.entry(Arc::clone(name)).or_default();
        users.removed.remove(name);
    }
    users.by_broker.insert(broker, names);
}
