// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/mirror.hpp"

#include <fmt/format.h>

namespace sluice::sql {

using mirror::Engine;

Mirror::Mirror(const Dialect& dialect, const SinkSettings& settings, const Context& context)
    : dialect_(dialect),
      settings_(settings),
      context_(context),
      engine_({.record_error = std::string(dialect.record_error),
               .apply_truncates = settings.apply_truncates,
               .rename_tables = settings.create_tables,
               .keeps_dropped_columns = !settings.create_tables || !settings.drop_columns},
              context) {
  engine_.on_commit([this](const TrackedTable& table) {
    if (table.publication.starts_with('[') && !shared_publications_.contains(table.origin + table.publication)) unshared_.push_back(table);
  });
}

void Mirror::assign(Session& sql, std::span<const Assignment> parts) {
  if (sql.mirror() == nullptr) return;
  tracking_ = sql.mirror()->prepare_tracking();
  if (!tracking_) return;
  std::map<std::string, std::string> applied;
  std::vector<std::string> topics;
  for (const Assignment& part : parts) {
    job_ = job_of(part.cluster_id());
    const OffsetHistory history = OffsetRow::history(sql, dialect_, settings_.offsets_table, context_.connector_key(), part);
    applied[topics.emplace_back(fmt::format("{}/{}", part.stream(), part.topic()))] += history.applied;
    open_queues_[partition_name(part)] = choose_queue(sql, part, history);
    missed_starts_.assign(sql, part, history.is_new);
  }
  SqlStore store(sql, dialect_, context_.connector_key());
  adopt_tables(store, applied);
  engine_.assign(store, job_, topics);
}

void Mirror::adopt_tables(SqlStore& store, const std::map<std::string, std::string>& applied) {
  const auto is_adoptable = [&](const std::string& /*key*/, const TrackedTable& table) {
    const auto positions = applied.find(table.topic);
    return table.job.empty() && positions != applied.end() &&
           positions->second.find(cdc::json_quote(table.generation)) != std::string::npos;
  };
  Engine::edit_tables(store, is_adoptable, [&](TrackedTable& table) { table.job = job_; });
}

void Mirror::share_publications(SqlStore& store) {
  const auto schema_of = [](const TrackedTable& table) { return table.source.substr(0, table.source.rfind('.') + 1); };
  for (const TrackedTable& known : std::exchange(unshared_, {})) {
    if (shared_publications_.contains(known.origin + known.publication)) continue;
    const auto lacks_it = [&](const std::string& /*key*/, const TrackedTable& table) {
      return table.publication.empty() && table.origin == known.origin && schema_of(table) == schema_of(known);
    };
    Engine::edit_tables(store, lacks_it, [&](TrackedTable& table) { table.publication = known.publication; });
    shared_publications_.insert(known.origin + known.publication);
  }
}

// The first job keeps the name that release 0.2.0 uses, because the nodes of a cluster upgrade one at a time.
std::string Mirror::choose_queue(Session& sql, const Assignment& part, const OffsetHistory& history) {
  const std::string queue = "open transaction of " + partition_name(part);
  PartitionNotes notes(sql, dialect_, context_.connector_key());
  auto owner = notes.find(queue);
  if (!owner) {
    notes.add(queue, cdc::json_quote(history.is_new && !history.last_job.empty() ? history.last_job : job_));
    owner = notes.find(queue);
  }
  return owner == cdc::json_quote(job_) ? queue : queue + " in " + job_;
}

bool Mirror::accepts(Session& sql, const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  const auto tracked = [](const Record& record) {
    return !header_or_empty(record, cdc::kTableHeader).empty() || !header_or_empty(record, cdc::kMarkerHeader).empty();
  };
  bool any = false;
  for (std::uint32_t i = begin; i < end && !any; ++i) any = tracked(batch[i]);
  // Redriven dead letters are in no particular order.
  if (!any || batch[begin].is_redriven() || sql.mirror() == nullptr) return false;
  if (!tracking_) {
    context_.set_condition(
        {.code = "mirror.untracked",
         .text = fmt::format("the user may not create or write {} and {}, so the sink follows no schema changes, keeps no transactions "
                             "whole, and dead-letters rejected rows",
                             kTablesTable, kHeldTable),
         .hint = "Grant CREATE, restart the connector, and check the tables with `sluice mirror verify`."});
  }
  return tracking_;
}

std::optional<Outcome> Mirror::write(Session& sql, OffsetRow& offsets, const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  SqlStore store(sql, dialect_, context_.connector_key(), /*has_begun=*/true, &offsets);
  auto fault = engine_.write({.target = *sql.mirror(), .store = store}, batch, begin, end, open_queues_.at(partition_name(batch)));
  share_publications(store);
  return fault;
}

bool Mirror::retry(Session& sql, const std::string& key) {
  SqlStore store(sql, dialect_, context_.connector_key(), /*has_begun=*/true);
  const bool more = engine_.retry({.target = *sql.mirror(), .store = store}, key);
  share_publications(store);
  return more;
}

void Mirror::check_targets(Session& sql) {
  SqlStore store(sql, dialect_, context_.connector_key(), /*has_begun=*/true);
  engine_.check_targets({.target = *sql.mirror(), .store = store});
}

}  // namespace sluice::sql
