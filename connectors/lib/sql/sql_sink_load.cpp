// SPDX-License-Identifier: Apache-2.0
// SqlSink with the setting `load`. A direct load is one transaction, with a savepoint for each batch.
#include <sluice/compare/arguments.hpp>

#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/sql_sink.hpp"

namespace sluice::sql {
namespace {

[[noreturn]] void refuse_lost_transaction(const std::string& cause) {
  refuse_load("the load's transaction has ended: " + cause, "Fix the cause, then run the command again.");
}

}  // namespace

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

void SqlSink::reject_bad_row(const Record& record) const {
  const std::string_view cause = settings_.load.is_set ? header_or_empty(record, kBadRowHeader) : "";
  if (!cause.empty()) throw RecordError(std::string(dialect_.record_error), std::string(cause));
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

std::optional<Outcome> SqlSink::write_direct(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) {
  auto session = std::move(session_);
  if (!session) refuse_lost_transaction("the connection was closed");
  std::optional<Outcome> fault;
  try {
    session->query("SAVEPOINT sluice_rows");
    session->start_transaction();
    AppliedChanges unused;
    for (std::uint32_t i = begin; i < end; ++i) reject_bad_row(batch[i]);
    for (std::uint32_t i = begin; i < end; ++i) session->apply(batch[i], tables_.table_or_topic(batch, batch[i]), unused, first_attempt);
    session->flush();
    direct_rows_ += end - begin;
  } catch (const RepeatTransaction&) {
    // MySQL has rolled the transaction back to create or alter the table.
    if (direct_rows_ > 0) refuse_load("a row needed other columns, which the table now has", "Run the command again.");
    direct_token_ = session->begin_direct_load(context_.connector_key());
    session_ = std::move(session);
    throw;
  } catch (const RecordError& error) {
    fault = error.outcome();
  } catch (const ConnectorError& error) {
    if (!session->is_record_fault(error)) refuse_lost_transaction(error.what());
    fault = RecordError(std::string(dialect_.record_error), session->record_fault_text(error)).outcome();
  }
  if (fault) session->rollback(first_attempt);
  session->query("RELEASE SAVEPOINT sluice_rows");
  session_ = std::move(session);
  return fault;
}

std::string SqlSink::act(const ActionRequest& request) {
  const std::scoped_lock lock(mutex_);
  if (!direct_ || !session_) compare::reject_request("the sink has no open load");
  JsonDocument document;
  const JsonValue arguments = document.parse(request.arguments);
  check_loaded_rows(direct_rows_, compare::integer_argument<std::uint64_t>(arguments["rows"].text(), "rows"));
  if (arguments["commit"].as_bool().value_or(false)) std::exchange(session_, nullptr)->query("COMMIT");
  std::string response = R"({"token":)";
  append_json_string(direct_token_, response);
  return response + "}";
}

}  // namespace sluice::sql
