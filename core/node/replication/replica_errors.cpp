// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/replica_errors.hpp"

#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

// Returns the value of the error's "cause" and the explanation.
std::pair<const char*, std::string> explain_standstill(const vsr::Standstill& why, GroupId group) {
  switch (why.cause) {
    case vsr::StandstillCause::kDisksLost:
      return {
          "disks_lost",
          fmt::format("too many replicas lost their disks to determine what was committed from op {} on. {}. Stop all nodes, and run "
                      "`sluice cluster recover` on those that still have their data",
                      why.first,
                      group == kMetadataGroup ? "All topics are down" : "The partition is down, unless you delete and recreate its topic")};
    case vsr::StandstillCause::kEntriesLost:
      return {"entries_lost", fmt::format("ops {} to {} may be committed, but no replica has them. Stop a replica that had them, "
                                          "restore its log from a backup, and start it",
                                          why.first, why.last)};
    case vsr::StandstillCause::kContradiction:
      break;
  }
  return {"contradiction", fmt::format("its replicas committed different entries as op {}, which is a bug. Stop them, leave "
                                       "their data directories unchanged, and report it",
                                       why.first)};
}

}  // namespace

std::optional<Error> unrecoverable_error(const vsr::Replica& replica, const log::LogOptions& log) {
  const auto why = replica.standstill();
  if (!why) return std::nullopt;
  const auto [cause, text] = explain_standstill(*why, log.group);
  return Error(Errc::kStandsStill, fmt::format("replication group {} cannot recover: {}", log.group, text))
      .with("cause", cause)
      .with("directory", log.directory);
}

Error not_primary_error(const vsr::Replica& replica, const log::LogOptions& log) {
  if (auto unrecoverable = unrecoverable_error(replica, log)) return *std::move(unrecoverable);
  // No "primary" hint here: a client that followed it would come back in a loop.
  if (replica.is_primary()) {
    return {Errc::kNotPrimary,
            fmt::format("replication group {} is changing its primary (view {}); retry shortly", log.group, replica.view())};
  }
  return Error(Errc::kNotPrimary, fmt::format("this replica is not the primary of replication group {}; replica {} is (view {})", log.group,
                                              replica.primary(), replica.view()))
      .with("primary", std::to_string(replica.primary().value()));
}

Error outcome_unknown_error(GroupId group) {
  return {Errc::kUndecided, fmt::format("the primary of replication group {} stepped down; the write may or may not be committed", group)};
}

}  // namespace sluice::node
