// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/described_table.hpp"

#include <tuple>
#include <utility>

#include <boost/json.hpp>

#include "runtime/app/commands/copy/batch_writes.hpp"
#include "runtime/app/commands/copy/staged_table.hpp"

namespace sluice::app {

Result<DescribedTable> describe_table(const Console& console, CopyJob job, const WorkDirectory& work, boost::json::object ledger) {
  CopyEndpoints endpoints(job, work);
  CopyState state{.console = console, .job = job, .work = work, .endpoints = endpoints};
  state.attempt = {.run = "copy_listing", .slot = work.slot_name(), .edition = job.request.edition};
  const std::unique_ptr<Publication> publication = job.is_sql_load() ? make_staged_table(state) : make_batch_writes(state);
  std::ignore = publication->adopt();
  if (job.is_sql_load()) state.attempt.load->ledger = std::move(ledger);
  SLUICE_CHECK(state.configure());
  SLUICE_TRY(TableFacts facts, publication->describe());
  return DescribedTable{.facts = std::move(facts), .may_fill = publication->check_may_fill().has_value()};
}

}  // namespace sluice::app
