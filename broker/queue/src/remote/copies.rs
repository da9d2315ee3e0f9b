//! A message for several queues comes over the mesh once for each. Here it becomes one again.

use std::collections::BTreeMap;

use crate::pack::Pack;
use crate::protocol::{Op, QueueId, Request};
use crate::shared_store::Copies;

/// Has those among the requests of one session that publish the same share their pack, and their [`Copies`].
pub(super) fn unite(requests: &mut [Request]) {
    let mut by_first: BTreeMap<u64, (Pack, Vec<(usize, QueueId)>)> = BTreeMap::new();
    for (at, Request { queue, op }) in requests.iter().enumerate() {
        if let Op::Publish {
            first, messages, ..
        } = op
        {
            let new = || (messages.clone(), Vec::new());
            let (pack, same) = by_first.entry(*first).or_insert_with(new);
            // A message that waits is another one under the same number.
            if pack.is(messages) || pack == messages {
                same.push((at, *queue));
            }
        }
    }
    for (first, (messages, same)) in by_first {
        let copies = Copies::among(same.iter().map(|(_, queue)| *queue));
        for (at, _) in same {
            if let Some(request) = requests.get_mut(at) {
                request.op = Op::Publish {
                    first,
                    messages: messages.clone(),
                    copies: copies.clone(),
                };
            }
        }
    }
}
