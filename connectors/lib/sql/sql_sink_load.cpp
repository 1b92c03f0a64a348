// SPDX-License-Identifier: Apache-2.0
// SqlSink with the setting `load`.
#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {

void SinkSettings::aim_at_load(std::string_view connector) {
  if (!load.has_plan()) return;
  load_target = table;
  create_scope = Creation::kColumns;
  if (!load.direct) {
    table = staging_name(connector);
    offsets_table = table + "_offsets";
  } else if (load.mode == LoadMode::kUpsert) {
    mode = Mode::kUpsert;
    key_columns = load.key;
  }
}

void SqlSink::name_load_target(Outcome& fault) const {
  if (settings_.load_target.empty() || settings_.load.direct) return;
  for (std::string* const text : {&fault.text, &fault.hint}) {
    if (const std::size_t at = text->find(settings_.table); at != std::string::npos)
      text->replace(at, settings_.table.size(), settings_.load_target);
  }
}

void SqlSink::begin_direct(std::span<const Assignment> parts) {
  if (direct_) return;
  for (const Assignment& part : parts) {
    if (part.committed_next() > 0) refuse_lost_transaction("the sink was restarted");
  }
  auto session = take_session(dialect_.ping);
  direct_token_ = session->begin_direct_load(context_.connector_key());
  direct_ = true;
  session_ = std::move(session);
}

std::string SqlSink::act(const ActionRequest& request) {
  const std::scoped_lock lock(mutex_);
  if (!direct_ || !session_) compare::reject_request("the sink has no open load");
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  check_loaded_rows(direct_rows_, compare::integer_argument<std::uint64_t>(arguments["rows"].text(), "rows"));
  if (arguments["commit"].as_bool().value_or(false)) std::exchange(session_, nullptr)->commit();
  std::string response;
  JsonWriter(response, JsonWriter::Text::kUnchecked).begin_object().key("token").string(direct_token_).end_object();
  return response;
}

}  // namespace sluice::sql
