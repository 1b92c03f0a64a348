// SPDX-License-Identifier: Apache-2.0
// A mirror sink that keeps each table in a JSON file. It rewrites the whole file for each batch, so it suits only small tables.
// TODO(connector-author): replace the files by your database. <sluice/mirror/table_target.hpp> has the contract of each function.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <system_error>

#include <sluice/change/fingerprint.hpp>
#include <sluice/mirror/sink.hpp>
#include <sluice/os/file_descriptor.hpp>

namespace mirror_template_connector {

namespace fs = std::filesystem;
using sluice::mirror::ColumnChange;
using sluice::mirror::Field;
using sluice::mirror::RowOperation;
using sluice::mirror::Table;

using Row = std::map<std::string, std::string>;  // JSON values by column
using Rows = std::map<std::string, Row>;         // by id

// A TransientError holds one table, and the others go on. Throw sluice::ConnectorError if the whole database is unavailable.
void require(bool succeeded, const fs::path& path) {
  if (!succeeded) throw sluice::TransientError("mirror_template.file", path.string() + ": " + std::generic_category().message(errno));
}

std::optional<std::string> read_file(const fs::path& path) {
  const std::ifstream file(path, std::ios::binary);
  require(file || errno == ENOENT, path);
  if (!file) return std::nullopt;
  std::ostringstream text;
  text << file.rdbuf();
  return std::move(text).str();
}

void sync_path(const fs::path& path) {
  const sluice::FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  require(file && ::fsync(file.get()) == 0, path);
}

// Does nothing if `from` is missing, because a crash can repeat the call.
void move_file(const fs::path& from, const fs::path& to) {
  require(::rename(from.c_str(), to.c_str()) == 0 || errno == ENOENT, to);
  sync_path(to.parent_path());
}

// Atomic and durable. No text deletes the file.
void write_file(const fs::path& path, const std::optional<std::string>& text) {
  if (!text) {
    require(::unlink(path.c_str()) == 0 || errno == ENOENT, path);
    return sync_path(path.parent_path());
  }
  const fs::path next = path.string() + ".next";
  require((std::ofstream(next, std::ios::binary) << *text << std::flush).good(), next);
  sync_path(next);
  move_file(next, path);
}

std::string to_json(sluice::JsonValue value) {
  std::string text;
  value.append_json(text);
  return text;
}

std::string to_json(const Row& members) {
  std::string text = "{";
  for (const auto& [name, value] : members) {
    if (text.size() > 1) text += ',';
    sluice::append_json_string(name, text);
    text.append(":").append(value);
  }
  return text + '}';
}

bool has_values(const Row& row, const std::vector<Field>& fields) {
  return std::ranges::all_of(fields, [&](const Field& field) {
    const auto found = row.find(std::string(field.name));
    return (found == row.end() ? "null" : found->second) == to_json(field.value);
  });
}

class MirrorTemplate final : public sluice::mirror::TableTarget {
 public:
  static constexpr sluice::Descriptor kDescriptor{.id = "mirror_template", .summary = "Describe this mirror here"};

  struct Config : sluice::mirror::SinkSettings {
    std::string directory;

    static void bind(sluice::Binding<Config>& b) {
      b.optional("directory", &Config::directory, "../tables", {.min = 1, .max = 4096}, "Directory of the tables.");
      b.path("directory");
      bind_mirror(b);
    }
  };

  // Connects.
  MirrorTemplate(const Config& config, sluice::Context& /*context*/) : directory_(config.directory) {
    std::error_code error;
    fs::create_directories(directory_ / "state", error);
    if (error) throw sluice::ConnectorError("mirror_template.file", config.directory + ": " + error.message());
  }

  std::string name_of(const sluice::mirror::SourceName& source) override {
    std::string name = (source.schema.empty() ? "" : std::string(source.schema) + '.') + std::string(source.table);
    std::ranges::replace(name, '/', '_');
    return name;
  }

  // A file accepts any column and has no fixed key, so the facts list neither.
  std::optional<sluice::mirror::TableFacts> inspect(const std::string& table) override {
    const bool exists = ::access(file_of(table).c_str(), F_OK) == 0;
    require(exists || errno == ENOENT, file_of(table));
    return exists ? std::optional(sluice::mirror::TableFacts()) : std::nullopt;
  }

  void create(const Table& table) override {
    if (!inspect(table.name)) save(table.name, {});
  }

  void alter(const Table& table, const ColumnChange& change) override {
    if (change.kind != ColumnChange::Kind::kDrop && change.kind != ColumnChange::Kind::kRename) return;
    Rows rows = load(table.name);
    for (auto& [id, row] : rows) {
      const auto old = row.extract(change.before.name);
      if (old && change.kind == ColumnChange::Kind::kRename) row[change.after.name] = old.mapped();
    }
    save(table.name, rows);
  }

  void rename(const Table& from, const std::string& to) override { move_file(file_of(from.name), file_of(to)); }
  void publish(const Table& staging, bool /*redefines*/) override { rename(staging, staging.staging_for); }
  void drop(const Table& staging) override { write_file(file_of(staging.name), std::nullopt); }

  void write(const Table& table, const RowOperation& operation) override {
    if (!changed_.contains(table.name)) changed_.emplace(table.name, load(table.name));
    Rows& rows = changed_.at(table.name);
    // The id has no column names, so it survives the rename of a key column.
    std::string id(operation.row_id);
    for (const Field& field : operation.key) id += (id.empty() ? "" : ",") + to_json(field.value);
    if (operation.kind == RowOperation::Kind::kClear) return rows.clear();
    if (operation.kind == RowOperation::Kind::kPut) rows[id].clear();
    const auto row = rows.find(id);
    if (row == rows.end()) {
      if (operation.must_exist) report_incomplete(table.name, "an updated row is missing");
    } else if (operation.kind == RowOperation::Kind::kDelete) {
      rows.erase(row);
    } else {
      for (const Field& field : operation.values) row->second[std::string(field.name)] = to_json(field.value);
    }
  }

  void flush() override {
    for (const auto& [name, rows] : std::exchange(changed_, {})) save(name, rows);
  }
  void rollback() override { changed_.clear(); }

  sluice::mirror::RowPage read(const Table& table, const sluice::mirror::RowQuery& query) override {
    sluice::mirror::RowPage page;
    for (const auto& [id, row] : load(table.name)) {
      if (id <= query.cursor) continue;
      if (!query.matches.empty() && std::ranges::none_of(query.matches, std::bind_front(has_values, std::cref(row)))) continue;
      page.rows.push_back({.id = id, .values = to_json(row)});
      if (page.rows.size() < query.limit) continue;
      page.cursor = id;
      break;
    }
    return page;
  }

  std::optional<std::string> read_state(const std::string& key) override { return read_file(state_file(key)); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { write_file(state_file(key), value); }

 private:
  [[nodiscard]] fs::path file_of(const std::string& table) const { return directory_ / (table + ".json"); }
  [[nodiscard]] fs::path state_file(const std::string& key) const {
    return directory_ / "state" / std::to_string(sluice::cdc::Fingerprint().add(key).value());
  }

  [[nodiscard]] Rows load(const std::string& table) const {
    const std::optional<std::string> text = read_file(file_of(table));
    if (!text) throw sluice::TransientError("mirror_template.file", file_of(table).string() + " does not exist");
    sluice::JsonDocument document;
    Rows rows;
    for (const sluice::JsonValue stored : document.parse(*text)) {
      Row& row = rows[std::string(stored.key())];
      for (const sluice::JsonValue value : stored) row.emplace(value.key(), to_json(value));
    }
    return rows;
  }

  void save(const std::string& table, const Rows& rows) const {
    Row members;
    for (const auto& [id, row] : rows) members.emplace(id, to_json(row));
    write_file(file_of(table), to_json(members));
  }

  fs::path directory_;
  std::map<std::string, Rows> changed_;  // since the last flush
};

// What `sluice explain CODE` prints.
constexpr sluice::Code kCodes[] = {
    {"mirror_template.file", sluice::CodeKind::kRetry, "A file of the mirror cannot be read or written. The message gives the reason."},
};

}  // namespace mirror_template_connector

SLUICE_PLUGIN("mirror_template", SLUICE_PROJECT_VERSION, sluice::mirror::MirrorSink<mirror_template_connector::MirrorTemplate>);
SLUICE_CODES(mirror_template_connector::kCodes, sluice::kMirrorCodes);
