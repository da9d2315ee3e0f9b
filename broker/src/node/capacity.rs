//! Refuses the metadata that would outgrow a broker's memory. Every broker keeps all of it, and a listing copies it.

use std::sync::LazyLock;

use machine::metadata::command::{Command, Refusal};
use machine::metadata::contract::Contract;
use machine::metadata::image::Image;
use machine::metadata::registry;
use machine::metadata::security::Request;

/// For all ACLs, and again for all contracts.
static BYTES_MAX: LazyLock<usize> = LazyLock::new(|| broker_config::available::memory_bytes() / 8);

/// The checks of the broker that submits a command.
pub(super) fn validator(config: broker_config::Config) -> broker_metadata::Validator {
    Box::new(move |image, command| {
        check(image, command, *BYTES_MAX)?;
        if let Err(exhausted) =
            broker_runtime::memory::PROCESS.admit_metadata(std::time::Instant::now())
            && adds_state(image, command)
        {
            return Err(Refusal::InvalidArgument(exhausted.to_string()));
        }
        broker_config::tiering::Rules::of(&config).check(image, command)?;
        broker_contract::validate(image, command)
    })
}

/// Whether clients can fill the memory by such commands. A client may always declare an existing queue again.
fn adds_state(image: &Image, command: &Command) -> bool {
    match command {
        Command::DeclareQueue { vhost, name, .. }
        | Command::DeclareFedQueue { vhost, name, .. } => {
            let vhost = image.vhosts.get(vhost.as_str());
            vhost.is_some_and(|vhost| !vhost.queues.contains_key(name.as_str()))
        }
        Command::CreateTopic { .. }
        | Command::CreatePartitions { .. }
        | Command::Security(Request::CreateAcls(_))
        | Command::Registry(registry::Request::Register(_)) => true,
        Command::SetContract { contract, .. } => contract.is_some(),
        _ => false,
    }
}

/// A cluster above the bound keeps what it has.
fn check(image: &Image, command: &Command, bytes_max: usize) -> Result<(), Refusal> {
    let with_acls = |new: &[machine::access::acl::Acl]| {
        let mut after = image.security.acls.clone();
        new.iter().for_each(|acl| after.insert(acl.clone()));
        (
            "ACLs",
            image.security.acls.memory_bytes(),
            after.memory_bytes(),
        )
    };
    let (kind, before, after) = match command {
        Command::Security(Request::CreateAcls(acls)) => with_acls(acls),
        Command::Security(Request::PutAccount(account)) => with_acls(&account.acls),
        Command::SetContract {
            name,
            contract: Some(contract),
        } => {
            let all = &image.contracts.by_name;
            let before: usize = all.values().map(|one| contract_bytes(one)).sum();
            let replaced = all.get(name).map_or(0, |one| contract_bytes(one));
            (
                "contracts",
                before,
                before - replaced + contract_bytes(contract),
            )
        }
        _ => return Ok(()),
    };
    if after <= before.max(bytes_max) {
        return Ok(());
    }
    Err(Refusal::InvalidArgument(format!(
        "the cluster's {kind} would take more than {} MiB, an eighth of this broker's memory; delete some, or raise the brokers' memory limit",
        bytes_max >> 20
    )))
}

/// Indexes and snapshots repeat each name.
fn contract_bytes(contract: &Contract) -> usize {
    let lists = [
        &contract.topics,
        &contract.exchanges,
        &contract.queues,
        &contract.source_prefixes,
        &contract.types,
    ];
    let reads = contract.consumers.iter().map(|consumer| &consumer.reads);
    let names = lists.into_iter().chain(reads).flatten();
    names.map(|name| 256 + 8 * name.len()).sum::<usize>()
        + (1 + contract.consumers.len()) * (4 << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_contract_above_the_bound_may_shrink_and_may_not_grow() {
        let with_types = |count| Contract {
            types: vec!["t".to_owned(); count],
            ..Contract::default()
        };
        let mut image = Image::default();
        image
            .contracts
            .by_name
            .insert("c".to_owned(), with_types(50).into());
        for (name, types, bytes_max, is_admitted) in [
            ("c", 49, 1, true),
            ("c", 51, 1, false),
            ("d", 0, 1, false),
            ("d", 50, 1 << 20, true),
        ] {
            let command = Command::SetContract {
                name: name.to_owned(),
                contract: Some(with_types(types).into()),
            };
            assert_eq!(
                check(&image, &command, bytes_max).is_ok(),
                is_admitted,
                "{name} {types}"
            );
        }
    }
}
