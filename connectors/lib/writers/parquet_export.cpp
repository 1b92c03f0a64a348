// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/parquet_export.hpp"

#include <deque>
#include <exception>
#include <filesystem>
#include <fstream>
#include <map>
#include <utility>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/parquet/library.hpp"
#include "connectors/lib/parquet/tables.hpp"

namespace sluice::writers {
namespace {

constexpr parquet::InferenceRules kExportRules{.infer_types = true};

std::string summary_path(const std::string& path) {
  return path + ".summary";
}

// A copy of the parts, from which the join can be repeated.
std::string parts_path(const std::string& path) {
  return path + ".parts";
}

// Returns nothing unless the object repeats a name.
std::optional<std::string> with_last_values(JsonValue object) {
  if (object.kind() != JsonKind::kObject) return std::nullopt;
  std::map<std::string_view, std::size_t> left;
  bool has_repeat = false;
  for (const JsonValue member : object) has_repeat = ++left[member.key()] > 1 || has_repeat;
  if (!has_repeat) return std::nullopt;
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const JsonValue member : object) {
    if (--left[member.key()] == 0) json.key(member.key()).value(member);
  }
  json.end_object();
  return text;
}

parquet::SchemaPtr described_schema(const parquet::WriterSettings& settings, std::string_view name, std::string_view value) {
  const sluice_header header{{name.data(), name.size()}, {reinterpret_cast<const std::uint8_t*>(value.data()), value.size()}};
  sluice_record record{};
  record.headers = &header;
  record.header_count = 1;
  return parquet::Tables(settings)
      .find(Record(record), {}, {.follows_schema = true, .has_whole_rows = true, .types = {.native_types = true, .narrow_numbers = true}})
      ->schema;
}

// The host would otherwise repeat the call, with a writer that cannot continue.
template <typename Work>
auto with_fatal_errors(Work work) {
  try {
    return work();
  } catch (const parquet::LibraryError& error) {
    throw FatalError("file.export", std::string("cannot write Parquet: ") + error.what());
  } catch (const std::filesystem::filesystem_error& error) {
    throw FatalError("file.export", "cannot write " + error.path1().string() + " again: " + error.code().message());
  }
}

// Rewrites the file in place, because the command has it open.
class PartJoiner {
 public:
  PartJoiner(const std::string& path, const Context& context) : path_(path), context_(context) {}

  void join(JsonValue part_ends, const parquet::WriterSettings& settings) {
    const auto join_parts = parquet::join_function();
    if (!std::filesystem::exists(copy_path_)) {
      std::filesystem::copy_file(path_, copy_path_ + ".new", std::filesystem::copy_options::overwrite_existing);
      std::filesystem::rename(copy_path_ + ".new", copy_path_);
    }
    copy_.open(copy_path_, std::ios::binary);
    output_.emplace(path_);
    std::deque<Part> parts;
    std::vector<sluice_parquet_input> inputs;
    for (std::uint64_t begin = 0; const JsonValue item : part_ends) {
      const std::uint64_t end = std::stoull(std::string(item.text()));
      inputs.push_back({&parts.emplace_back(Part{this, begin}), read, end - begin});
      begin = end;
    }
    const char* const error = join_parts(inputs.data(), inputs.size(), settings.codec_name(), {this, write});
    if (failure_) std::rethrow_exception(failure_);
    parquet::check_call(error);
  }

 private:
  struct Part {
    PartJoiner* joiner;
    std::uint64_t begin;
  };

  // An exception must not pass through the library.
  template <typename Work>
  int guarded(Work work) {
    try {
      context_.throw_if_cancelled();
      work();
      return 0;
    } catch (...) {
      failure_ = std::current_exception();
      return 1;
    }
  }

  static int read(void* part, std::uint64_t offset, char* out, std::size_t size) {
    PartJoiner& self = *static_cast<Part*>(part)->joiner;
    return self.guarded([&] {
      self.copy_.seekg(static_cast<std::streamoff>(static_cast<Part*>(part)->begin + offset));
      if (!self.copy_.read(out, static_cast<std::streamsize>(size))) throw_export_error("read", self.copy_path_);
    });
  }

  static int write(void* joiner, const char* bytes, std::size_t size) {
    PartJoiner& self = *static_cast<PartJoiner*>(joiner);
    return self.guarded([&] { self.output_->write({bytes, size}); });
  }

  const std::string& path_;
  const std::string copy_path_ = parts_path(path_);
  const Context& context_;
  std::ifstream copy_;
  std::optional<OutputFile> output_;
  std::exception_ptr failure_;
};

}  // namespace

ParquetExport::ParquetExport(const std::string& path, const parquet::WriterSettings& settings, std::string_view header,
                             std::string_view description, std::stop_token stop)
    : path_(path),
      settings_(settings),
      stop_(std::move(stop)),
      layout_{.omits_nulls = description.empty()},  // a described column stays, because one file cannot conflict with another
      file_(path),
      schema_(described_schema(settings, header, description)) {
  begin_part();
  with_fatal_errors([&] { std::filesystem::remove(parts_path(path_)); });
}

void ParquetExport::convert(JsonValue object, std::string_view json_nulls) {
  if (const parquet::SchemaPtr extended = converter_.convert(schema_, object, row_, json_nulls, kExportRules); extended != schema_)
    schema_ = converter_.convert(extended, object, row_, json_nulls, kExportRules);
}

void ParquetExport::append(JsonValue object, std::string_view json_nulls) {
  try {
    convert(object, json_nulls);
  } catch (const RecordError&) {
    // As in the other formats, a repeated field has its last value.
    std::optional<std::string> text = with_last_values(object);
    if (!text) throw;
    rewritten_text_ = *std::move(text);
    convert(rewritten_.parse(rewritten_text_), json_nulls);
  }
  for (const parquet::Misfit& misfit : row_.misfits) {
    if (misfit.fit > values::Fit::kRespelled) inexact_.insert(schema_->path(misfit.column));
  }
  if (!part_->accepts(schema_)) {
    end_part();
    begin_part();
  }
  part_->extend(schema_);
  write_row(row_);
}

std::uint32_t ParquetExport::append_after(const BlockRows& rows, std::uint32_t model) {
  if (!block_reader_.start_after(rows.block, {.index = rows.first + model, .schema = *schema_, .row = row_, .is_unwrapped = true}))
    return 0;
  std::uint32_t added = 0;
  for (; model + 1 + added < rows.count; ++added) {
    const parquet::Row* const row = block_reader_.next();
    if (row == nullptr) break;
    write_row(*row);
  }
  return added;
}

void ParquetExport::write_row(const parquet::Row& row) {
  with_fatal_errors([&] { part_->append(row); });
  if (failure_) std::rethrow_exception(failure_);
}

void ParquetExport::write_bytes(std::string_view bytes) {
  file_.write(bytes);
  file_bytes_ += bytes.size();
}

// An exception must not pass through the library.
void ParquetExport::begin_part() {
  part_.emplace(settings_, layout_, schema_, stop_).divert_output([this](std::string_view bytes) {
    try {
      if (!failure_) write_bytes(bytes);
    } catch (...) {
      failure_ = std::current_exception();
    }
  });
}

void ParquetExport::end_part() {
  const std::string rest = with_fatal_errors([&] { return part_->finish(); });
  if (failure_) std::rethrow_exception(failure_);
  write_bytes(rest);
  part_ends_.push_back(file_bytes_);
}

void ParquetExport::close() {
  end_part();
  std::string summary;
  JsonWriter json(summary, JsonWriter::Text::kUnchecked);
  json.begin_object().key("inexact").strings(inexact_).key("part_ends").begin_array();
  for (const std::uint64_t end : part_ends_) json.number(end);
  json.end_array().end_object();
  OutputFile(summary_path(path_)).write(summary);
}

std::set<std::string> finish_parquet_export(const std::string& path, const parquet::WriterSettings& settings, const Context& context) {
  std::ifstream file(summary_path(path), std::ios::binary);
  std::string text;
  if (!std::getline(file, text)) throw_export_error("read", summary_path(path));
  JsonDocument document;
  const JsonValue summary = document.parse(text);
  if (const JsonValue ends = summary["part_ends"]; ++ends.begin() != ends.end()) {
    context.log(LogLevel::kInfo, "writing the file again with all its columns");
    with_fatal_errors([&] { PartJoiner(path, context).join(ends, settings); });
  }
  std::set<std::string> inexact;
  for (const JsonValue column : summary["inexact"]) inexact.emplace(column.text());
  return inexact;
}

}  // namespace sluice::writers
