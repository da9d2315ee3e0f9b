//! `Exchange` resources and their bindings.

use std::collections::BTreeSet;
use std::time::Duration;

use api::admin::{self, OwnedKind};
use api::client::Admin;
use crds::exchange::{Binding, BindingState, BindingStatus, Exchange, ExchangeStatus};

use crate::declared::{
    Applied, Cause, Declared, Gap, Health, OnlyIf, Removal, Report, make_vhost,
    managed_by_its_fields,
};
use crate::desk::Note;
use crate::error::{Doing, Error, found};
use crate::plan::Facts;
use crate::plan::Refusal;
use crate::plan::exchange::{Plan, binding, plan};

/// Wait for absent destinations; the drift detection usually comes first.
const DESTINATION_INTERVAL: Duration = Duration::from_secs(15);

pub(crate) struct Seen {
    exchange: Option<admin::Exchange>,
    /// The destinations of the spec's bindings that exist.
    destinations: BTreeSet<admin::Destination>,
}

impl Declared for Exchange {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::Exchange;
    const NOUN: &'static str = "exchange";

    managed_by_its_fields!(default adoption: Adopt);

    fn identity(&self) -> (&str, &str) {
        (&self.spec.vhost, self.broker_name())
    }

    async fn look(&self, brokers: &Admin) -> Result<Seen, Error> {
        let (vhost, name) = self.identity();
        Ok(Seen {
            exchange: found(brokers.exchange(vhost, name).await).doing("describe the exchange")?,
            destinations: destinations(&self.spec.bindings, vhost, brokers).await?,
        })
    }

    fn gap(&self, seen: &Seen, _: &Facts) -> Gap {
        let mut gap = Gap {
            is_absent: seen.exchange.is_none(),
            ..Gap::default()
        };
        match planned(self, seen) {
            Ok(plan) => gap.changes = plan.changes(),
            Err(refusal) => gap.refusals.push(refusal),
        }
        gap
    }

    async fn apply(&self, brokers: &Admin, seen: &mut Seen, _: &Facts) -> Result<Applied, Error> {
        let (vhost, name) = self.identity();
        let mut applied = Applied::default();
        let mut plan = match planned(self, seen) {
            Ok(plan) => plan,
            Err(refusal) => {
                applied.refusals.push(refusal);
                return Ok(applied);
            }
        };
        applied.is_partial = !plan.waiting.is_empty();
        if plan.is_nothing() {
            return Ok(applied);
        }
        if let Some(spec) = &plan.declare {
            make_vhost(brokers, vhost).await?;
            let put = brokers.put_exchange(vhost, name, spec).await;
            put.doing("declare the exchange")?;
        }
        for wanted in &plan.bind {
            let Err(error) = brokers.bind(vhost, name, wanted).await else {
                continue;
            };
            let mut refusal = Refusal::by_brokers("bindings", error).doing("bind")?;
            let mut entries = self.spec.bindings.iter();
            if let Some(entry) = entries.find(|entry| binding(entry).as_ref() == Some(wanted)) {
                refusal.message = format!("{}: {}", entry.name, refusal.message);
                // The entry keeps its old binding until the new one is accepted.
                let old = remembered(self)
                    .find(|old| old.name == entry.name)
                    .and_then(binding);
                plan.unbind
                    .retain(|unwanted| Some(unwanted) != old.as_ref());
            }
            applied.refusals.push(refusal);
        }
        for unwanted in &plan.unbind {
            brokers
                .unbind(vhost, name, unwanted)
                .await
                .doing("unbind")?;
        }
        let (made, removed) = (plan.bind.len() - applied.refusals.len(), plan.unbind.len());
        if made + removed > 0 {
            let message = format!("{made} bindings made, {removed} removed");
            applied.notes.push(Note::normal("Bound", message));
        }
        seen.exchange =
            found(brokers.exchange(vhost, name).await).doing("describe the exchange")?;
        Ok(applied)
    }

    fn report(&self, seen: &Seen, applied: bool) -> Report<ExchangeStatus> {
        let mut status = self.status.clone().unwrap_or_default();
        let Some(exchange) = &seen.exchange else {
            status.bound = None;
            return Report::absent(status, Self::NOUN);
        };
        let is_bound =
            |entry: &Binding| binding(entry).is_some_and(|b| exchange.bindings.contains(&b));
        let is_waiting = |entry: &Binding| {
            !is_bound(entry)
                && binding(entry).is_some_and(|b| !seen.destinations.contains(&b.destination))
        };
        let entries = &self.spec.bindings;
        if applied && planned(self, seen).is_ok() {
            let state = |entry: &Binding| {
                let old = remembered(self).find(|old| old.name == entry.name && is_bound(old));
                let (entry, state) = match old {
                    _ if is_bound(entry) => (entry, BindingState::Bound),
                    Some(old) => (old, BindingState::Bound),
                    None if is_waiting(entry) => (entry, BindingState::DestinationAbsent),
                    None => return None,
                };
                Some(BindingStatus {
                    name: entry.name.clone(),
                    state,
                    binding: entry.clone(),
                })
            };
            status.bindings = entries.iter().filter_map(state).collect();
        }
        let names = |select: &dyn Fn(&Binding) -> bool| -> Vec<&str> {
            let selected = entries.iter().filter(|entry| select(entry));
            selected.map(|entry| entry.name.as_str()).collect()
        };
        let (missing, waiting) = (names(&|entry| !is_bound(entry)), names(&is_waiting));
        let bound = entries.len() - missing.len();
        status.name = Some(exchange.name.clone());
        status.bound = i32::try_from(bound).ok();
        let health = if missing.is_empty() {
            Health::sound("all bindings are in place")
        } else {
            let message = format!("these bindings are not in place: {}", missing.join(", "));
            Health::degraded(Cause::new("BindingsMissing", message))
        };
        let mut report = Report::declared(status, health, format!("{bound} bindings in place"));
        if !waiting.is_empty() {
            let message = format!(
                "the destinations of these bindings are not there yet: {}",
                waiting.join(", ")
            );
            report.ready = Err(Cause::new("DestinationAbsent", message));
            report.again = Some(DESTINATION_INTERVAL);
        }
        report
    }

    /// The resource's own bindings are no use of the exchange. A predefined exchange only loses those.
    async fn remove(&self, brokers: &Admin, only_if: OnlyIf) -> Result<Removal, Error> {
        let (vhost, name) = self.identity();
        let exchange = found(brokers.exchange(vhost, name).await).doing("describe the exchange")?;
        let entries = remembered(self).chain(&self.spec.bindings);
        let declared: Vec<admin::Binding> = entries.filter_map(binding).collect();
        let bound = exchange.into_iter().flat_map(|exchange| exchange.bindings);
        let (own, others): (Vec<_>, Vec<_>) = bound.partition(|b| declared.contains(b));
        if name.starts_with("amq.") {
            for binding in &own {
                brokers.unbind(vhost, name, binding).await.doing("unbind")?;
            }
            return Ok(Removal::Done);
        }
        if only_if.unused && !others.is_empty() {
            let why = format!("exchange '{name}' has {} bindings of others", others.len());
            return Ok(Removal::InUse(why));
        }
        if only_if.unused {
            match brokers.delete_unused_exchange(vhost, name, &own).await {
                // Brokers that lack the route give the same answer as for an exchange that is gone.
                Err(error) if error.is_not_found() => {}
                answer => return Removal::of(answer),
            }
        }
        let if_unused = only_if.unused && own.is_empty();
        Removal::of(brokers.delete_exchange(vhost, name, if_unused).await)
    }
}

/// The bindings that this resource has made.
fn remembered(exchange: &Exchange) -> impl Iterator<Item = &Binding> {
    let states = exchange.status.iter().flat_map(|status| &status.bindings);
    states.map(|state| &state.binding)
}

fn planned(exchange: &Exchange, seen: &Seen) -> Result<Plan, Refusal> {
    let remembered: Vec<Binding> = remembered(exchange).cloned().collect();
    let exists = |d: &admin::Destination| seen.destinations.contains(d);
    plan(&exchange.spec, seen.exchange.as_ref(), &remembered, &exists)
}

/// Which of the destinations of `entries` are there.
async fn destinations(
    entries: &[Binding],
    vhost: &str,
    brokers: &Admin,
) -> Result<BTreeSet<admin::Destination>, Error> {
    let wanted: BTreeSet<admin::Destination> = entries
        .iter()
        .filter_map(binding)
        .map(|b| b.destination)
        .collect();
    let mut there = BTreeSet::new();
    for destination in wanted {
        let found = match &destination {
            admin::Destination::Queue(name) => found(brokers.queue(vhost, name).await)
                .doing("describe a queue")?
                .is_some(),
            admin::Destination::Exchange(name) => found(brokers.exchange(vhost, name).await)
                .doing("describe an exchange")?
                .is_some(),
        };
        if found {
            there.insert(destination);
        }
    }
    Ok(there)
}
