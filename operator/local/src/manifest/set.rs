//! What must hold over all resources together: a name stands for one thing, and there is one
//! cluster that everything belongs to.

use crds::backup::Backup;
use crds::broker_cluster::BrokerCluster;
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::link::Link;
use crds::queue::Queue;
use crds::restore::Restore;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;
use kube::ResourceExt;
use operator::cluster::volumes;
use operator::plan;
use operator::tenancy::{self, Effect, Use};

use super::document::Document;
use super::resource::Resource;
use super::{Located, Manifests, Place, Problem, Seen, access, brokers};

/// The resources as those of one cluster. Adds to `problems` what is wrong with them together.
pub(super) fn judge(resources: Vec<Resource>, problems: &mut Vec<Problem>) -> Manifests {
    problems.extend(uninvited(&resources));
    let foreign = foreign_changes(&resources);
    let mut set = Builder::default();
    for resource in resources {
        match resource {
            Resource::Cluster(located) => set.cluster(*located),
            Resource::Topic(located) => set.topic(*located),
            Resource::Queue(located) => set.queue(*located),
            Resource::Exchange(located) => set.exchange(*located),
            Resource::Group(located) => set.group(*located),
            Resource::User(located) => set.user(*located),
            Resource::Schema(located) => set.schema(*located),
            Resource::Contract(located) => set.contract(*located),
            Resource::Backup(located) => set.backup(*located),
            Resource::Restore(located) => set.restore(*located),
            Resource::Link(located) => set.link(*located),
        }
    }
    set.check_references();
    set.check_users();
    set.doubt_destinations();
    set.doubt_contracts();
    set.problems.extend(set.manifests.without_store());
    set.doubt_restores();
    set.problems
        .extend(set.manifests.links_of_other_namespaces());
    let unallowed = set.manifests.links_without_addresses();
    set.manifests.doubtful.extend(unallowed);
    let patterns = set.manifests.doubtful_patterns();
    set.manifests.doubtful.extend(patterns);
    set.manifests.doubtful.extend(foreign);
    problems.append(&mut set.problems);
    set.manifests
}

/// Resources that name a cluster of the input from a namespace that it does not allow, or that leave the names of their tenant.
/// A resource without a namespace may be applied to any.
fn uninvited(resources: &[Resource]) -> Vec<Problem> {
    let cluster = resources.iter().find_map(|resource| match resource {
        Resource::Cluster(located) => Some(&located.resource),
        _ => None,
    });
    let problem = |resource: &Resource| {
        let (cluster, named) = (cluster?, resource.cluster_ref()?);
        let (own, target) = (
            resource.document().metadata("namespace")?,
            named.namespace.as_deref()?,
        );
        let is_meant =
            named.name == cluster.name_any() && cluster.namespace().is_none_or(|n| n == target);
        if is_meant && own != target && cluster.allows_namespace(own) {
            let mut uses = resource.uses().into_iter();
            let refusal = uses.find_map(|one| tenancy::check(cluster, own, &one).err())?;
            let field = format!("spec.{}", refusal.field);
            return Some(resource.document().problem(&field, refusal.message));
        }
        (is_meant && own != target).then(|| {
            let reason = format!(
                "add '{own}' to spec.allowedNamespaces of BrokerCluster '{}'",
                named.name
            );
            resource
                .document()
                .problem("spec.clusterRef.namespace", reason)
        })
    };
    resources.iter().filter_map(problem).collect()
}

/// Resources that change an object which another namespace of the input declares. The operator stalls them. Local mode has no owners by namespace.
fn foreign_changes(resources: &[Resource]) -> Vec<Problem> {
    let Some(cluster) = resources.iter().find_map(|resource| match resource {
        Resource::Cluster(located) => Some(&located.resource),
        _ => None,
    }) else {
        return Vec::new();
    };
    let uses = |effect: Effect| {
        let placed = resources
            .iter()
            .filter_map(|one| Some((one, one.document().metadata("namespace")?)));
        placed.flat_map(move |(resource, namespace)| {
            let uses = resource
                .uses()
                .into_iter()
                .filter(move |one| one.effect == effect);
            uses.map(move |one| (resource, namespace, one))
        })
    };
    let declared: Vec<_> = uses(Effect::Declares).collect();
    let problem = |(resource, own, one): (&Resource, &str, Use)| {
        let object = one
            .name
            .owned()
            .filter(|_| cluster.namespace().is_some() && !cluster.trusts_namespace(own));
        let (_, owner, _) = declared.iter().find(|(_, owner, other)| {
            object.is_some() && *owner != own && other.name.owned() == object
        })?;
        let refusal = tenancy::foreign(cluster, own, &one, owner);
        Some(
            resource
                .document()
                .problem(&format!("spec.{}", refusal.field), refusal.message),
        )
    };
    uses(Effect::Changes).filter_map(problem).collect()
}

#[derive(Default)]
struct Builder {
    manifests: Manifests,
    problems: Vec<Problem>,
    objects: Seen,
    /// The cluster each resource names, and where it does.
    references: Vec<(String, Problem)>,
}

impl Builder {
    fn cluster(&mut self, located: Located<BrokerCluster>) {
        if self.manifests.cluster.is_some() {
            let reason = "a second BrokerCluster; local mode runs one";
            let problem = located.document.problem("metadata.name", reason);
            return self.problems.push(problem);
        }
        let verdict = brokers::judge_cluster(&located);
        self.problems.extend(verdict.refused);
        self.manifests.doubtful = verdict.unread;
        // The CRD admits such a size, because a cluster may start again on its retained volumes.
        if let Some(fault) = volumes::too_small(&located.resource.spec.storage.size) {
            let reason = format!("{fault}; the operator creates no new cluster of this size");
            self.manifests
                .doubtful
                .push(located.document.problem("spec.storage.size", reason));
        }
        self.manifests.cluster = Some(located);
    }

    fn topic(&mut self, located: Located<Topic>) {
        let Located {
            resource: topic,
            document,
        } = &located;
        self.object(format!("topic '{}'", topic.broker_name()), document);
        self.reference(&topic.spec.cluster_ref.name, document);
        self.problems.extend(brokers::judge_topic(&located));
        self.manifests.topics.push(located);
    }

    fn queue(&mut self, located: Located<Queue>) {
        let Located {
            resource: queue,
            document,
        } = &located;
        let object = broker_object("queue", queue.broker_name(), &queue.spec.vhost);
        self.object(object, document);
        self.reference(&queue.spec.cluster_ref.name, document);
        self.manifests.queues.push(located);
    }

    fn exchange(&mut self, located: Located<Exchange>) {
        let Located {
            resource: exchange,
            document,
        } = &located;
        let object = broker_object("exchange", exchange.broker_name(), &exchange.spec.vhost);
        self.object(object, document);
        self.reference(&exchange.spec.cluster_ref.name, document);
        self.manifests.exchanges.push(located);
    }

    fn group(&mut self, located: Located<ConsumerGroup>) {
        let Located {
            resource: group,
            document,
        } = &located;
        self.reference(&group.spec.cluster_ref.name, document);
        self.manifests.groups.push(located);
    }

    fn user(&mut self, located: Located<User>) {
        let Located {
            resource: user,
            document,
        } = &located;
        self.object(format!("user '{}'", user.broker_name()), document);
        self.reference(&user.spec.cluster_ref.name, document);
        let namespace = user.namespace().map(|namespace| namespace + "/");
        let secret = format!(
            "the Secret '{}{}'",
            namespace.unwrap_or_default(),
            user.secret_name()
        );
        let problem = once(&mut self.objects, secret, document, "spec.secret.name");
        self.problems.extend(problem);
        self.manifests.users.push(located);
    }

    fn schema(&mut self, located: Located<Schema>) {
        self.object(
            format!("subject '{}'", located.resource.subject()),
            &located.document,
        );
        self.reference(&located.resource.spec.cluster_ref.name, &located.document);
        self.manifests.schemas.push(located);
    }

    fn contract(&mut self, located: Located<EventContract>) {
        self.object(
            format!("contract '{}'", located.resource.broker_name()),
            &located.document,
        );
        self.reference(&located.resource.spec.cluster_ref.name, &located.document);
        self.manifests.contracts.push(located);
    }

    fn backup(&mut self, located: Located<Backup>) {
        let Located { resource, document } = &located;
        self.reference(&resource.spec.cluster_ref.name, document);
        if let Err(refusal) = plan::backup::check_namespace(resource) {
            let field = format!("spec.{}", refusal.field);
            self.problems
                .push(document.problem(&field, refusal.message));
        }
        self.manifests.backups.push(located);
    }

    fn restore(&mut self, located: Located<Restore>) {
        self.reference(&located.resource.spec.cluster_ref.name, &located.document);
        self.manifests.restores.push(located);
    }

    fn link(&mut self, located: Located<Link>) {
        self.reference(&located.resource.spec.cluster_ref.name, &located.document);
        self.manifests.links.push(located);
    }

    fn check_users(&mut self) {
        let cluster = self.manifests.cluster.as_ref().map(|c| &c.resource);
        let users = self.manifests.users.iter();
        self.problems
            .extend(users.filter_map(|user| access::judge_user(user, cluster)));
    }

    fn object(&mut self, object: String, document: &Document) {
        let field = match document.root.get("spec").and_then(|spec| spec.text("name")) {
            Some(_) => "spec.name",
            None => "metadata.name",
        };
        let problem = once(&mut self.objects, object, document, field);
        self.problems.extend(problem);
    }

    fn reference(&mut self, cluster: &str, document: &Document) {
        let at = document.problem("spec.clusterRef.name", "");
        self.references.push((cluster.to_owned(), at));
    }

    /// Without a BrokerCluster any one name will do, but all must say the same.
    fn check_references(&mut self) {
        let declared = self
            .manifests
            .cluster
            .as_ref()
            .map(|c| c.resource.name_any());
        let wanted = match (&declared, self.references.first()) {
            (Some(name), _) => name.clone(),
            (None, Some((first, _))) => first.clone(),
            (None, None) => return,
        };
        for (name, at) in std::mem::take(&mut self.references) {
            if name == wanted {
                continue;
            }
            let reason = match &declared {
                Some(_) => format!("no BrokerCluster '{name}' here; there is '{wanted}'"),
                None => {
                    format!("'{name}' here and '{wanted}' elsewhere; local mode runs one cluster")
                }
            };
            self.problems.push(Problem { reason, ..at });
        }
    }
}

impl Builder {
    /// The cluster may have the objects that a contract names and the manifests lack. A typo there would turn a check off.
    fn doubt_contracts(&mut self) {
        let Manifests {
            contracts,
            schemas,
            doubtful,
            ..
        } = &mut self.manifests;
        for Located { resource, document } in &*contracts {
            let (spec, targets) = (
                &resource.spec,
                resource.spec.applies_to.clone().unwrap_or_default(),
            );
            let mut named = Vec::new();
            named.extend(targets.topics.iter().map(|name| {
                (
                    "spec.appliesTo.topics".to_owned(),
                    format!("topic '{name}'"),
                )
            }));
            for (kind, names) in [("exchange", &targets.exchanges), ("queue", &targets.queues)] {
                named.extend(names.iter().map(|name| {
                    (
                        format!("spec.appliesTo.{kind}s"),
                        broker_object(kind, name, &spec.vhost),
                    )
                }));
            }
            for (index, consumer) in spec.consumers.iter().enumerate() {
                let field = |name: &str| format!("spec.consumers[{index}].{name}");
                named.extend(
                    consumer
                        .queue
                        .iter()
                        .map(|name| (field("queue"), broker_object("queue", name, &spec.vhost))),
                );
                named.extend(
                    consumer
                        .group
                        .iter()
                        .map(|group| (field("group.from"), format!("topic '{}'", group.from))),
                );
            }
            named.retain(|(_, object)| !self.objects.contains_key(object));
            let subject = spec.subject.iter().filter(|name| {
                schemas
                    .iter()
                    .all(|schema| schema.resource.subject() != *name)
            });
            named.extend(
                subject.map(|name| ("spec.subject".to_owned(), format!("subject '{name}'"))),
            );
            doubtful.extend(named.iter().map(|(field, object)| {
                document.problem(
                    field,
                    format!("no {object} here: check the name, unless the cluster has it"),
                )
            }));
        }
    }

    /// Local mode restores first. The operator may create the declared object first, and the restore is then refused.
    fn doubt_restores(&mut self) {
        for Located { resource, document } in &self.manifests.restores {
            let asked = plan::restore::request(&resource.spec);
            let (field, object) = match &asked.vhost {
                Some(vhost) => (
                    "spec.queue.as",
                    broker_object("queue", &asked.new_name, vhost),
                ),
                None => ("spec.topic.as", format!("topic '{}'", asked.new_name)),
            };
            if self.objects.contains_key(&object) {
                let reason = format!(
                    "{object} is declared here too: on Kubernetes, apply its manifest after the Restore is ready"
                );
                self.manifests
                    .doubtful
                    .push(document.problem(field, reason));
            }
        }
    }

    /// A binding waits for its destination, which a client may declare: what is not here is only doubtful.
    fn doubt_destinations(&mut self) {
        for Located {
            resource: exchange,
            document,
        } in &self.manifests.exchanges
        {
            for (index, binding) in exchange.spec.bindings.iter().enumerate() {
                let to = &binding.destination;
                let (kind, name) = match (&to.queue, &to.exchange) {
                    (Some(queue), _) => ("queue", queue),
                    (None, Some(exchange)) if !exchange.starts_with("amq.") => {
                        ("exchange", exchange)
                    }
                    _ => continue,
                };
                let object = broker_object(kind, name, &exchange.spec.vhost);
                if self.objects.contains_key(&object) {
                    continue;
                }
                let field = format!("spec.bindings[{index}].destination.{kind}");
                let reason =
                    format!("no {object} here: the binding waits until a client declares it");
                self.manifests
                    .doubtful
                    .push(document.problem(&field, reason));
            }
        }
    }
}

/// As people read it.
fn broker_object(kind: &str, name: &str, vhost: &str) -> String {
    format!("{kind} '{name}' of vhost '{vhost}'")
}

/// Notes `key`; the problem if it was there before.
pub(super) fn once(
    seen: &mut Seen,
    key: String,
    document: &Document,
    field: &str,
) -> Option<Problem> {
    let place = document.place(field);
    if let Some(Place { file, line }) = seen.get(&key) {
        let reason = format!("{key} is defined before, at {}:{line}", file.display());
        return Some(document.problem(field, reason));
    }
    seen.insert(key, place);
    None
}
