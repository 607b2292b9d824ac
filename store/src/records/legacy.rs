//! Writes a transaction as version 0.2.0 did, while a gateway of the cluster reads no commits. The
//! steps follow each other without conditions, and the last write of a record wins.

use futures_util::future::try_join_all;

use super::transaction::Step;
use super::{BATCH, RecordError, Records};

pub(super) async fn write(records: &Records, steps: Vec<Step>) -> Result<(), RecordError> {
    for step in steps {
        match step {
            Step::Writes(writes) => {
                for batch in writes.chunks(BATCH) {
                    try_join_all(batch.iter().map(|it| records.write(it.clone()))).await?;
                }
            }
            Step::Amendments(amendments) => records.log.amend(amendments).await?,
        }
    }
    Ok(())
}
