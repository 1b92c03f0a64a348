// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/table_variant.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

// An HTTP sink also accepts change events, but stores no tables.
bool stores_tables(const JobMember& sink) {
  const auto& accepts = sink.declaration.accepts;
  const auto changes = accepts.find(RecordKind::kChanges);
  return changes != accepts.end() &&
         (accepts.contains(RecordKind::kRows) || std::ranges::count(changes->second.wants, std::string_view(kMirrorOffer)) > 0);
}

// Such a sink repeats an updated row, unless the user has made the record's key the document's ID.
bool stores_tables_without_keys(const JobMember& sink) {
  return stores_tables(sink) && !has_settings(sink.settings, json::object{{"id", "{key}"}});
}

std::string quoted_assignments(const json::object& settings) {
  std::vector<std::string> assignments;
  for (const auto& setting : settings)
    assignments.push_back(fmt::format("`{} = {}`", std::string_view(setting.key()), json::serialize(setting.value())));
  return fmt::to_string(fmt::join(assignments, " and "));
}

bool writes_selecting_setting(const JobDeclaration& variant, const json::object& settings) {
  return std::ranges::any_of(variant.when, [&](const auto& setting) { return settings.contains(setting.key()); });
}

void use_variant(JobMember& source, JobDeclaration variant, std::int64_t edition, const json::object& settings) {
  merge_patch(source.base, json::object{{"plugin_config", variant.when}});
  merge_patch(source.base, default_settings(variant, edition, /*is_in_job=*/true, settings));
  source.declaration = std::move(variant);
}

void choose_by_edition(JobSpec& job, JobDeclaration variant, std::int64_t edition, const json::object& settings) {
  const bool is_written = writes_selecting_setting(variant, settings);
  if (is_written ? has_settings(settings, variant.when) : edition >= variant.edition) {
    use_variant(job.source, std::move(variant), edition, settings);
  } else if (!is_written && std::ranges::any_of(job.sinks, stores_tables_without_keys)) {
    merge_patch(job.source.base, variant.before_edition);
  }
}

TableVariantChoice choose_variant(JobSpec& job, JobDeclaration variant, std::int64_t edition, const json::object& settings) {
  JobMember& source = job.source;
  TableVariantChoice choice;
  const json::object schemas = setting_schemas(source.connector);
  for (const auto& setting : variant.when) choice.other_settings[setting.key()] = object_at(schemas, setting.key())["default"];
  const bool is_written = writes_selecting_setting(variant, settings);
  const bool is_wanted =
      std::ranges::any_of(job.sinks, [&](const JobMember& sink) { return stores_tables(sink) && takes_changes(source, sink); });
  if (is_written ? has_settings(settings, variant.when) : is_wanted && edition >= variant.tables_edition) {
    use_variant(source, std::move(variant), edition, settings);
  } else if (edition < variant.tables_edition && std::ranges::any_of(job.sinks, stores_tables) &&
             !has_settings(settings, choice.other_settings)) {
    choice.warning = fmt::format(
        "this job is no mirror: `{}` sends plain records, so the sink's tables do not follow the source's; set {} in the source for a "
        "mirror, or {} to confirm",
        source.connector.id, quoted_assignments(variant.when),
        is_written ? fmt::format("the job's `edition = {}`", variant.tables_edition) : quoted_assignments(choice.other_settings));
  }
  return choice;
}

}  // namespace

Result<TableVariantChoice> choose_table_variant(JobSpec& job, std::int64_t edition, const json::object& settings) {
  for (const std::string& name : std::vector(job.source.declaration.variants)) {
    SLUICE_TRY(JobDeclaration variant, read_job_declaration(job.source.connector, name));
    if (variant.tables_edition > 0) return choose_variant(job, std::move(variant), edition, settings);
    if (variant.edition == 0) continue;
    choose_by_edition(job, std::move(variant), edition, settings);
    break;
  }
  return TableVariantChoice();
}

}  // namespace sluice::config
