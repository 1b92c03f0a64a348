// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/catalog_host.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/metadata/errc.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {

bool changes_only_retention(const metadata::Command& command) {
  const auto* change = std::get_if<metadata::ConfigureTopic>(&command);
  if (change == nullptr || !change->base) return false;
  metadata::TopicOptions options = *change->base;
  options.retention = change->options.retention;
  return options == change->options;
}

CatalogHost::CatalogHost(Options options, std::unique_ptr<log::EntryLog> log, metadata::Catalog catalog, const Clock& clock,
                         const GroupStart& start, std::unique_ptr<GroupPeers> peers)
    : options_(std::move(options)),
      catalog_(std::move(catalog)),
      changed_(catalog_.applied()),
      told_(changed_),
      group_(std::move(log), *this, clock, start, std::move(peers)) {
  publish_level();
}

void CatalogHost::publish_level() const {
  if (options_.feature_level != nullptr) *options_.feature_level = catalog_.feature_level();
}

bool CatalogHost::awaits_initial_level() const {
  return catalog_.applied() == Op(0) && options_.initial_level > catalog_.feature_level();
}

metadata::SetRetention CatalogHost::merge_retention(const metadata::ConfigureTopic& change) const {
  const metadata::Topic* topic = catalog_.find(change.name);
  metadata::TopicOptions newest = topic != nullptr ? topic->options : change.options;
  for (const metadata::SetRetention& proposed : retention_in_flight_) {
    if (proposed.name == change.name) newest.retention = proposed.retention;
  }
  return {change.name, metadata::merge_options(newest, change.base.value_or(newest), change.options).retention};
}

void CatalogHost::propose(metadata::Command command, Done done) {
  // What others have committed may be missing in the catalog here, and the view is that of another one.
  if (!group_.leads()) return done(fail(group_.refusal()));
  if (awaits_initial_level() && !std::holds_alternative<metadata::RaiseFeatureLevel>(command)) {
    return propose(metadata::RaiseFeatureLevel{options_.initial_level},
                   [this, command = std::move(command), done = std::move(done)](Result<metadata::Change> raised) mutable {
                     if (!raised) return done(std::move(raised));
                     propose(std::move(command), std::move(done));
                   });
  }
  if (catalog_.feature_level() < metadata::FeatureLevel::kNegotiated && changes_only_retention(command))
    command = merge_retention(std::get<metadata::ConfigureTopic>(command));
  if (auto* add = std::get_if<metadata::AddPartitions>(&command)) add->created_view = group_.view();
  done = group_.confirming_refusals(std::move(done));
  if (auto* create = std::get_if<metadata::CreateTopic>(&command)) create->created_view = group_.view();
  if (auto allowed = catalog_.check(command); !allowed) return done(fail(std::move(allowed).error()));
  if (in_flight_ >= kCatalogCommandsMax) {
    return done(fail(Errc::kBusy, fmt::format("{} catalog commands are in flight, no more are allowed", kCatalogCommandsMax)));
  }
  const bool makes_room =
      (std::holds_alternative<metadata::DeleteTopic>(command) || std::holds_alternative<metadata::SetRetention>(command) ||
       std::holds_alternative<metadata::ConfigureTopic>(command)) &&
      !SLUICE_MUTATED(kTrimsOnFullDisk);
  if (options_.room != nullptr && !makes_room) {
    if (auto full = options_.room->refuses_operations()) return done(fail(std::move(*full)));
  }
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kCatalogCommand, encode(command));
  if (!draft) return done(fail(std::move(draft).error()));
  if (const auto* set = std::get_if<metadata::SetRetention>(&command)) {
    retention_in_flight_.push_back(*set);
    done = [this, proposed = *set, done = std::move(done)](Result<metadata::Change> outcome) mutable {
      retention_in_flight_.erase(std::ranges::find(retention_in_flight_, proposed));
      done(std::move(outcome));
    };
  }
  ++in_flight_;
  group_.propose(*std::move(draft), true, [this, done = std::move(done)](Result<Proposed> outcome) mutable {
    --in_flight_;
    tell_change();
    if (!outcome) return done(fail(std::move(outcome).error()));
    done(std::exchange(last_change_, {}));
  });
}

void CatalogHost::tell_change() {
  if (std::exchange(told_, changed_) != changed_ && options_.on_change) options_.on_change();
}

void CatalogHost::reconciled(Op op) {
  const bool was_in_step = may_checkpoint();
  reconciled_ = std::max(reconciled_, op);
  if (!was_in_step && may_checkpoint()) group_.request_checkpoint();
}

Result<void> CatalogHost::apply(const entry::EntryView& entry) {
  if (entry.header().kind != entry::EntryKind::kCatalogCommand) {
    return fail(metadata::Errc::kMalformed,
                fmt::format("op {}: an entry of kind '{}' is invalid in the catalog", entry.header().op, to_string(entry.header().kind)));
  }
  SLUICE_TRY(const metadata::Command command, metadata::decode_command(entry.body()));
  SLUICE_TRY(last_change_, catalog_.apply(entry.header().op, command));
  if (last_change_.affects_partitions()) changed_ = entry.header().op;
  publish_level();
  return {};
}

void CatalogHost::on_warning(const Error& error) {
  if (options_.on_warning) options_.on_warning(Error(error).with("partition", "catalog"));
}

void CatalogHost::on_fenced(const Error& error) {
  if (options_.on_fatal) options_.on_fatal(Error(error).with("partition", "catalog"));
}

}  // namespace sluice::node
