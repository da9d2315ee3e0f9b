use tokio::time::advance;

use super::*;

const THIS: BrokerId = BrokerId(1);
const SYNC: Duration = Duration::from_secs(2);

#[tokio::test(start_paused = true)]
async fn a_slow_campaign_is_never_idle_between_its_stages() {
    let campaign = Campaign::default();
    let vote = Vote::new(5, 1);
    let own = campaign.sync(vote);
    advance(SYNC).await;
    drop(own);
    assert_eq!(campaign.stage(THIS), Stage::Preparing);
    let (granted, _unanswered) = (campaign.ask(vote), campaign.ask(vote));
    advance(SYNC).await;
    drop(granted);
    assert_eq!(campaign.stage(THIS), Stage::Deciding);
    let won = campaign.sync(Vote::new_committed(5, 1));
    advance(SYNC).await;
    drop(won);
    assert_eq!(campaign.stage(THIS), Stage::Deciding);
    advance(LINGER_MAX).await;
    assert_eq!(campaign.stage(THIS), Stage::Idle);
}

#[tokio::test(start_paused = true)]
async fn a_fast_disk_and_a_disk_that_hangs_hold_up_no_election() {
    let campaign = Campaign::default();
    drop(campaign.sync(Vote::new(5, 1)));
    assert_eq!(campaign.stage(THIS), Stage::Idle);
    let _hangs = campaign.sync(Vote::new(6, 2));
    assert_eq!(campaign.stage(THIS), Stage::Voting);
    advance(VOTE_TIMEOUT).await;
    assert_eq!(campaign.stage(THIS), Stage::Idle);
}
