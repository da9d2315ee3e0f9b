//! Missing and damaged objects. Any object may suffer for a while, but no record loses its only copy for good.

use std::collections::BTreeSet;
use std::time::Duration;

use simulated_os::{random, time, trace};

use super::bucket::{Bucket, Object};
use super::{Content, Harm, Losses, Store};

impl Store {
    /// Harms a few objects, and puts back those that no broker has replaced or deleted meanwhile.
    pub(crate) async fn borrow_objects(&self, harm: Harm, lasts: Duration) {
        let keys: BTreeSet<_> = (0..*random::pick(&[1, 1, 3, 10]))
            .filter_map(|_| self.draw_key(|_, _| true))
            .collect();
        self.set_harm(&keys, Some(harm));
        time::sleep(lasts).await;
        self.set_harm(&keys, None);
    }

    /// Waits until there is an object that the brokers can write again, and destroys it.
    pub(crate) async fn lose_object(&self) {
        let is_mendable = |bucket: &Bucket, object: &Object| {
            object.content == self.mendable && !bucket.may_be_only_copy(object)
        };
        if self.mendable == Content::Slab && random::one_in(4) {
            return self.damage_footer().await;
        }
        let key = self.uploads.until_some(|| self.draw_key(is_mendable)).await;
        match random::one_in(3) {
            true => self.flip_bit(&key, random::index(1 << 20)),
            false => self.remove(&[key]),
        }
    }

    /// Waits until the store has records, and then loses all objects. Returns false if the brokers may have deleted some.
    pub(crate) async fn lose_everything(&self) -> bool {
        let is_due = || {
            let bucket = self.main.borrow();
            let has = |content| {
                bucket
                    .objects
                    .values()
                    .any(|object| object.content == content)
            };
            has(Content::Slab) && has(Content::Manifest)
        };
        self.uploads.until(is_due).await;
        if self.main.borrow().has_only_copies() {
            return false;
        }
        let keys = Vec::from_iter(self.main.borrow().objects.keys().cloned());
        self.remove(&keys);
        true
    }

    /// From now on, no fault destroys a record with this text. Returns false if one may be destroyed already.
    pub(crate) fn spare(&self, text: &'static str) -> bool {
        let is_sound = !self.losses.get().has_any();
        if is_sound {
            self.main.borrow_mut().spared = Some(text);
        }
        is_sound
    }

    /// Whether the text names an object that a fault has destroyed.
    pub(crate) fn is_loss_named_in(&self, text: &str) -> bool {
        self.destroyed.borrow().iter().any(|key| text.contains(key))
    }

    /// Whether faults have destroyed objects with this prefix, and none is left.
    pub(crate) fn has_lost_all(&self, prefix: &str) -> bool {
        let has_prefix = |key: &String| key.starts_with(prefix);
        self.destroyed.borrow().iter().any(has_prefix)
            && !self.main.borrow().objects.keys().any(has_prefix)
    }

    /// The batches before it stay sound, so the slab may be their only copy.
    async fn damage_footer(&self) {
        let draw = || self.draw_key(|_, object| object.content == Content::Slab);
        let key = self.uploads.until_some(draw).await;
        let len = self.main.borrow().objects[&key].bytes.len();
        self.flip_bit(&key, len - 1);
    }

    /// Prefers the newest objects, because few older ones are still needed.
    fn draw_key(&self, is_wanted: impl Fn(&Bucket, &Object) -> bool) -> Option<String> {
        let bucket = self.main.borrow();
        let mut found: Vec<_> = (bucket.objects.iter())
            .filter(|(_, object)| object.harm.is_none() && is_wanted(&bucket, object))
            .collect();
        found.sort_by_key(|(_, object)| u64::MAX - object.version);
        found.truncate(*random::pick(&[1, 4, usize::MAX]));
        (!found.is_empty()).then(|| random::pick(&found).0.clone())
    }

    fn set_harm(&self, keys: &BTreeSet<String>, harm: Option<Harm>) {
        for key in keys {
            if let Some(object) = self.main.borrow_mut().objects.get_mut(key) {
                object.harm = harm;
                let state = harm.map_or("put back".to_owned(), |harm| format!("{harm:?}"));
                note(key, object.content, &state);
            }
        }
    }

    fn flip_bit(&self, key: &str, at: usize) {
        if let Some(object) = self.main.borrow_mut().objects.get_mut(key) {
            object.harm = Some(Harm::FlippedBit(at));
            (object.bytes, object.harm) = (object.served(), None);
            let (at, len) = (at % object.bytes.len(), object.bytes.len());
            let state = format!("damaged for good in byte {at} of {len}");
            note(key, object.content, &state);
            self.destroyed.borrow_mut().push(key.to_owned());
        }
        self.losses.update(|losses| Losses {
            has_flipped_bit: true,
            ..losses
        });
    }

    fn remove(&self, keys: &[String]) {
        for key in keys {
            if let Some(content) = self.main.borrow_mut().remove(key) {
                note(key, content, "lost for good");
                self.destroyed.borrow_mut().push(key.clone());
            }
        }
        self.losses.update(|losses| Losses {
            has_missing: true,
            ..losses
        });
    }
}

fn note(key: &str, content: Content, state: &str) {
    trace::note("fault", format_args!("{key} ({content:?}) is {state}"));
}
