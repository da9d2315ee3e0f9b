//! The status of a broker that is cut off from the metadata quorum.
//!
//! Its image stops changing then, so it still shows dead brokers as unfenced and their partitions as led. Status is
//! computed from [`Handle::observed`] instead. No command may be.

use std::sync::Arc;

use machine::metadata::image::{Image, Partition, Topic};
use model::BrokerId;

use super::{Handle, Keeper};

/// This broker has not reached a majority of the voters for several seconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The registered brokers that it does not hear, and the voters that lack their logs.
    pub silent: Vec<BrokerId>,
}

impl Handle {
    pub fn outage(&self) -> Option<Outage> {
        let Keeper::Group { lease, mesh, .. } = &self.0.keeper else {
            return None;
        };
        let lease = lease.borrow().clone();
        // The lease of a broker that has started alone never runs out.
        if !lease.is_cut_off() && (lease.was_ever_held() || self.contact().has_majority()) {
            return None;
        }
        let (image, alive) = (self.image(), mesh.alive().borrow().clone());
        let others = image
            .brokers
            .keys()
            .copied()
            .filter(|id| *id != self.0.this);
        let is_silent = |id: &BrokerId| !alive.is_alive(*id) || lease.unanswered.contains(id);
        let silent = others.filter(is_silent).collect();
        Some(Outage { silent })
    }

    /// The controller, unless this broker only remembers one.
    pub fn active_controller(&self) -> Option<BrokerId> {
        let is_unheard = match &self.0.keeper {
            Keeper::Memory(_) => false,
            Keeper::Group { uninformed, .. } => *uninformed.borrow(),
        };
        self.controller()
            .filter(|_| !is_unheard && self.outage().is_none())
    }

    /// The image as this broker's clients experience it.
    pub fn observed(&self) -> Arc<Image> {
        match self.outage() {
            Some(outage) => Arc::new(outage.applied_to(&self.image())),
            None => self.image(),
        }
    }
}

impl Outage {
    /// Silent brokers are fenced. A partition with a silent ISR member is offline, because only the controller can
    /// remove that member.
    fn applied_to(&self, image: &Image) -> Image {
        let mut observed = image.clone();
        for id in &self.silent {
            if let Some(broker) = observed.brokers.get_mut(id) {
                Arc::make_mut(broker).fenced = true;
            }
        }
        for (id, topic) in &image.topics {
            let partitions = topic
                .partitions
                .iter()
                .map(|partition| self.partition(partition));
            let partitions = partitions.collect();
            observed.topics.insert(
                *id,
                Arc::new(Topic {
                    partitions,
                    ..Topic::clone(topic)
                }),
            );
        }
        observed.update_indexes();
        observed
    }

    fn partition(&self, known: &Arc<Partition>) -> Arc<Partition> {
        let mut partition = Arc::clone(known);
        if known.isr.iter().any(|id| self.silent.contains(id)) {
            let offline = Arc::make_mut(&mut partition);
            offline.leader = None;
            offline.isr.retain(|id| !self.silent.contains(id));
        }
        partition
    }
}
