// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/table_info.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/plugin.hpp>

#include "connectors/lib/sqlite/types.hpp"
#include "result_types.hpp"

namespace sluice::sqlite {

struct SourceSettings {
  std::string path;
  std::string table;
  std::string query;

  static void bind(Binding<SourceSettings>& b) {
    b.required("path", &SourceSettings::path, {.min = 1, .max = 4096}, "The database file.");
    b.path("path");
    b.optional("table", &SourceSettings::table, "", {.min = 0, .max = 1024}, "The table or view to read.");
    b.optional("query", &SourceSettings::query, "", {.min = 0, .max = 1U << 20U}, "A SELECT statement to run instead.");
  }
  void validate() const {
    if (table.empty() == query.empty()) throw ConfigError("/table", "set either `table` or `query`");
  }
};

class SqliteSource final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "sqlite_source",
                                          .summary = "Reads a table, view or query of a SQLite file once.",
                                          .node_local = true,
                                          .bulk = true,
                                          .can_wait = true,
                                          .records = {.kind = RecordKind::kObjects}};
  static constexpr std::array kActions{Action{"survey", "Lists the columns of the result", ActionKind::kDetached, false}};

  SqliteSource(Config config, Context& context) : config_(std::move(config)), context_(context) {}

  void open(std::optional<std::string_view> state) override {
    context_.set_finished(false);
    acknowledged_ = state.value_or("");
    connect();
  }

  void poll(const PollRequest& /*request*/, SourceWriter& writer) override {
    // After an error, the next poll starts again.
    if (!std::exchange(is_positioned_, false)) start();
    const std::array headers{Header(cdc::kTableSchemaHeader, description_)};
    while (!row_.empty() && writer.append({.payload = row_, .headers = headers, .format = Format::kJson}) != AppendResult::kFull) advance();
    is_positioned_ = true;
    if (writer.handed_out() > 0) writer.set_state(position());
    context_.set_finished(row_.empty() && writer.handed_out() == 0);
  }

  void on_result(std::uint64_t /*batch_id*/, BatchResult result) override {
    is_positioned_ = result == BatchResult::kAcked;
    if (is_positioned_) acknowledged_ = position();
  }

  static std::string act_detached(const Config& config, Context& context, const ActionRequest& /*request*/) {
    SqliteSource source(config, context);
    source.connect();
    std::string result;
    JsonWriter json(result, JsonWriter::Text::kUnchecked);
    json.begin_object().key("columns").begin_array();
    for (const TableColumn& column : find_result_types(*source.database_, source.query_).columns)
      json.begin_object().key("name").string(column.name).key("type").string(format_type(column.type)).end_object();
    json.end_array().end_object();
    return result;
  }

 private:
  void connect() {
    // A read-only connection would leave the side files of a database in WAL mode behind.
    database_ = open_database(config_.path, /*creates=*/false, context_);
    database_->run("PRAGMA query_only = ON");
    check_query();
  }

  void check_query() const {
    int statements = 0;
    bool only_reads = true;
    for (const char* rest = query_.c_str(); *rest != '\0';) {
      sqlite3_stmt* statement = nullptr;
      const int result = sqlite3_prepare_v2(database_->handle(), rest, -1, &statement, &rest);
      if (result == SQLITE_ERROR) throw FatalError(kError, fmt::format("{}: {}", config_.path, sqlite3_errmsg(database_->handle())));
      database_->check(result);
      if (statement == nullptr) continue;
      ++statements;
      only_reads = only_reads && sqlite3_stmt_readonly(statement) != 0 && sqlite3_column_count(statement) > 0;
      sqlite3_finalize(statement);
    }
    if (statements != 1 || !only_reads) throw ConfigError("/query", "the query must be one SELECT statement");
  }

  // The number of emitted rows and their checksum.
  [[nodiscard]] std::string position() const { return fmt::format("{} {:016x}", rows_, checksum_.value()); }

  void start() {
    sqlite3_reset(statement_.get());
    if (sqlite3_get_autocommit(database_->handle()) != 0) database_->run("BEGIN");
    try {
      ResultTypes types = find_result_types(*database_, query_);
      if (columns_.empty() && !types.mixed.empty()) {
        context_.log(LogLevel::kWarn,
                     fmt::format("the values of {} have mixed types, so they all become text; to choose a type, use CAST in a query",
                                 fmt::join(types.mixed, ", ")));
      }
      columns_ = std::move(types.columns);
    } catch (const TransientError& error) {
      throw FatalError(kError, error.what());
    }
    description_ = format_table_schema({.name = config_.table, .columns = columns_});
    statement_ = database_->prepare(query_);
    rows_ = 0;
    checksum_ = {};
    read_row();
    std::uint64_t emitted = 0;
    std::from_chars(acknowledged_.data(), acknowledged_.data() + acknowledged_.size(), emitted);
    while (rows_ < emitted && !row_.empty()) advance();
    if (acknowledged_.empty() || position() == acknowledged_) return;
    throw FatalError(kError, fmt::format("the first {} rows have changed since they were read from {}", emitted, config_.path),
                     {.hint = "Run `sluice state reset KEY` to read all rows again."});
  }

  void advance() {
    ++rows_;
    checksum_.add(row_);
    read_row();
  }

  void read_row() {
    row_.clear();
    sqlite3_stmt* const row = statement_.get();
    if (const int result = sqlite3_step(row); result != SQLITE_ROW) {
      database_->check(result);
      return database_->run("COMMIT");
    }
    JsonWriter json(row_, JsonWriter::Text::kUnchecked);
    json.begin_object();
    for (int i = 0; const TableColumn& column : columns_) {
      json.key(column.name);
      if (column.type.kind == TypeKind::kJson && sqlite3_column_type(row, i) == SQLITE_TEXT) {
        json.value(document_.parse(text_of(row, i)));
      } else {
        append_stored(row, i, column.type.kind, json.next_value());
      }
      ++i;
    }
    json.end_object();
  }

  const Config config_;
  const std::string query_ = config_.query.empty() ? "SELECT * FROM " + quote(config_.table) : config_.query;
  Context& context_;
  std::optional<Database> database_;
  Database::Statement statement_;
  std::vector<TableColumn> columns_;
  std::string description_;
  JsonDocument document_;
  std::string row_;  // the next one to emit; empty at the end
  std::uint64_t rows_ = 0;
  cdc::Fingerprint checksum_;
  std::string acknowledged_;
  bool is_positioned_ = false;
};

}  // namespace sluice::sqlite

SLUICE_PLUGIN("sqlite_source", SLUICE_SDK_VERSION, sluice::sqlite::SqliteSource);
SLUICE_CODES(sluice::sqlite::kCodes);
