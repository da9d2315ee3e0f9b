//! Declarations of the admin API, carried out on a metadata image in memory. `millrace check` learns here what
//! brokers would refuse: the same code checks the requests, and the same state machine applies them.

use std::collections::BTreeMap;

use api::admin::{
    Binding, ContractSpec, ErrorBody, ExchangeSpec, QueueSpec, SchemaSpec, TopicSpec,
};
use api::config::tiering::SYSTEM_ENABLE;
use broker_config::tiering::Rules;
use broker_contract::registration::{Declared, Limits};
use broker_queue::stream::Defaults;
use machine::metadata::NEW_PARTITIONS_MAX;
use machine::metadata::command::{Assignment, Command, Reply};
use machine::metadata::feature::{Level, Levels};
use machine::metadata::image::Image;
use machine::metadata::registry;
use machine::placement::zones;
use model::{BrokerId, TopicId};
use uuid::Uuid;

use super::error::Failure;
use super::{contract, exchange, queue, topic};

/// A new, empty cluster at the newest level. Each declaration fails with the answer of the admin API.
pub struct DryRun {
    stream_defaults: Defaults,
    image: Image,
    /// The brokers' settings.
    file: BTreeMap<String, String>,
}

impl DryRun {
    #[must_use]
    pub fn new(stream_defaults: Defaults, brokers: u16) -> Self {
        let mut image = Image::genesis();
        image.level = Level(Levels::BUILD.max);
        for id in (0..brokers).map(|id| BrokerId(id.into())) {
            let register = Command::RegisterBroker {
                id,
                incarnation: Uuid::new_v4(),
                rack: None,
                endpoints: Vec::new(),
                previous_epoch: None,
                last_life: None,
                levels: Levels::BUILD,
            };
            if let Reply::Registered { epoch } = apply(&mut image, register) {
                apply(&mut image, Command::UnfenceBroker { id, epoch });
            }
        }
        // An unknown cluster may have a store, and any default retention.
        let file = [(SYSTEM_ENABLE, "true"), ("log.retention.ms", "-1")];
        Self {
            stream_defaults,
            image,
            file: file
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
        }
    }

    /// From now on, the rules of tiering go by the store and the defaults of `config`.
    pub fn configure(&mut self, config: &broker_config::Config) {
        self.file = config.settings.clone();
    }

    /// Checks the spec only. The virtual hosts that it names are taken to exist.
    pub fn user(&mut self, name: &str, spec: &api::admin::UserSpec) -> Result<(), ErrorBody> {
        super::user::grants::account(name, spec)
            .map(drop)
            .map_err(|failure| failure.0)
    }

    pub fn topic(&mut self, name: &str, spec: TopicSpec) -> Result<(), ErrorBody> {
        topic::check_configs(&spec)?;
        // One partition stands for any allowed number, so that memory grows with the topics only.
        let allowed = |n| usize::try_from(n).is_ok_and(|n| (1..=NEW_PARTITIONS_MAX).contains(&n));
        // The zones of the real brokers are unknown here, so the rules are checked only against each other.
        let set = spec
            .configs
            .iter()
            .filter_map(|(k, v)| Some((k.as_str(), v.as_deref()?)));
        let factor = spec
            .replication_factor
            .map_or(usize::MAX, |factor| factor.unsigned_abs().into());
        let conflict = |why| Failure::invalid("configs", format!("topic {name} {why}"));
        zones::Rules::parse(set)
            .check_alone(factor)
            .map_err(conflict)?;
        let configs = spec
            .configs
            .into_iter()
            .filter(|(key, _)| !key.starts_with(zones::PREFIX));
        self.submit(Command::CreateTopic {
            name: name.to_owned(),
            id: TopicId(Uuid::new_v4()),
            assignment: Assignment::Spread {
                partitions: spec.partitions.filter(|n| !allowed(*n)).unwrap_or(1),
                replication_factor: spec.replication_factor.unwrap_or(1),
            },
            configs: configs.filter_map(|(k, v)| Some((k, v?))).collect(),
        })
    }

    pub fn queue(&mut self, vhost: &str, name: &str, spec: &QueueSpec) -> Result<(), ErrorBody> {
        self.vhost(vhost)?;
        self.submit(queue::declaration(
            BrokerId(0),
            self.stream_defaults,
            &self.image,
            vhost,
            name,
            spec,
        )?)
    }

    pub fn exchange(
        &mut self,
        vhost: &str,
        name: &str,
        spec: &ExchangeSpec,
    ) -> Result<(), ErrorBody> {
        self.vhost(vhost)?;
        self.submit(exchange::declaration(&self.image, vhost, name, spec)?)
    }

    pub fn bind(&mut self, vhost: &str, source: &str, binding: Binding) -> Result<(), ErrorBody> {
        self.submit(exchange::binding(vhost, source, binding)?)
    }

    /// Registers the versions in order, each against those before it.
    pub fn schema(
        &mut self,
        subject: &str,
        spec: &SchemaSpec,
        config: &broker_config::Config,
    ) -> Result<(), ErrorBody> {
        let limits = Limits::of(|key, default| config.setting_or(key, default));
        let declared = Declared::new(subject, spec, limits).map_err(Failure::from)?;
        let configuration = declared.configuration(&self.image.registry);
        self.register(configuration)?;
        for index in 0..declared.versions.len() {
            let registration = declared
                .registration(&self.image.registry, index)
                .map_err(Failure::from)?;
            self.register(registration)?;
        }
        Ok(())
    }

    /// Fails with `NotFound` if the contract needs a subject or a topic that was not declared here.
    pub fn contract(&mut self, name: &str, spec: ContractSpec) -> Result<(), ErrorBody> {
        let stored = contract::stored(name, spec)?;
        let checked = contract::check(&self.image, &stored).map_err(ErrorBody::from);
        // The cluster may have a subject that the manifests lack, so the other rules are checked first.
        self.submit(contract::command(&stored)).and(checked)
    }

    /// The fields that a consumer of a declared contract reads, and that an accepted version has dropped.
    pub fn contract_warnings(&self, name: &str) -> Vec<String> {
        let contract = self.image.contracts.by_name.get(name);
        let dropped = |one: &std::sync::Arc<_>| {
            broker_contract::Checks::default().dropped_fields(&self.image.registry, one)
        };
        contract.map(dropped).unwrap_or_default()
    }

    /// Checks the policy only, because the cluster may have topics that the manifests lack.
    pub fn failure_policy(
        &mut self,
        group: &str,
        policy: api::admin::FailurePolicy,
    ) -> Result<(), ErrorBody> {
        let policy = super::failure::stored(policy);
        super::failure::check_ledgers(&self.image, group, &policy)?;
        self.submit(super::failure::command(group, Some(policy)))
    }

    fn register(&mut self, request: Option<registry::Request>) -> Result<(), ErrorBody> {
        match request.map(|request| apply(&mut self.image, Command::Registry(request))) {
            Some(Reply::Registry(Err(refusal))) => Err(super::schema::refused(refusal).into()),
            _ => Ok(()),
        }
    }

    fn vhost(&mut self, name: &str) -> Result<(), ErrorBody> {
        let name = name.to_owned();
        self.submit(Command::CreateVhost { name })
    }

    fn submit(&mut self, command: Command) -> Result<(), ErrorBody> {
        let (this, file) = (BrokerId(0), &self.file);
        let checked = Rules { this, file }.check(&self.image, &command);
        checked.map_err(Failure::from)?;
        match apply(&mut self.image, command) {
            Reply::Refused(refusal) => Err(Failure::from(refusal).into()),
            _ => Ok(()),
        }
    }
}

fn apply(image: &mut Image, command: Command) -> Reply {
    let index = image.index + 1;
    image.apply(command, 0, index)
}

impl From<Failure> for ErrorBody {
    fn from(failure: Failure) -> Self {
        failure.0
    }
}
