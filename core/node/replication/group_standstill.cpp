// SPDX-License-Identifier: Apache-2.0
// What a person is told of a group that does not go on by itself.
#include <string>
#include <utility>

#include <fmt/format.h>

#include "core/node/errc.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {
namespace {

// The cause, as the error's context has it, and what happened and what to do about it.
std::pair<const char*, std::string> explain(const vsr::Standstill& why, GroupId group) {
  switch (why.cause) {
    case vsr::StandstillCause::kDisksLost:
      return {
          "disks_lost",
          fmt::format("so many of its replicas have lost their disks that nobody can tell what was committed from op {} on. {}", why.first,
                      group == kMetadataGroup ? "No topic can be created or deleted; those that exist go on"
                                              : "What is left can be read; to write to the topic again, delete it and create it anew")};
    case vsr::StandstillCause::kEntriesLost:
      return {"entries_lost",
              fmt::format("ops {} to {} may be committed, and none of its replicas has them. Stop one that had them, give it "
                          "its log back from a copy, and start it",
                          why.first, why.last)};
    case vsr::StandstillCause::kContradiction:
      break;
  }
  return {"contradiction", fmt::format("its replicas have committed different entries as op {}, which must never happen. Stop them, keep "
                                       "their disks as they are, and report it",
                                       why.first)};
}

}  // namespace

std::optional<Error> GroupHost::standstill() const {
  const auto why = replica_.standstill();
  if (!why) return std::nullopt;
  const auto [cause, text] = explain(*why, log_->options().group);
  return Error(Errc::kStandsStill, fmt::format("group {} stands still: {}", log_->options().group, text))
      .with("cause", cause)
      .with("directory", log_->options().directory);
}

}  // namespace sluice::node
