// SPDX-License-Identifier: Apache-2.0
#include "partition_writer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <iterator>
#include <thread>
#include <utility>

#include <sluice/record_json.hpp>

#include "columns_file.hpp"
#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kKeyBytesMax = 1024;
constexpr std::size_t kKeySuffixBytesMax = 53;    // two offsets and the extension
constexpr std::size_t kSegmentBytesMax = 255;     // MinIO refuses a longer one only when the upload is completed
constexpr std::size_t kOffsetBytesMax = 1 << 20;  // bounds the state object
constexpr std::size_t kDraftStepBytes = 1 << 20;
constexpr unsigned kEncodingThreadsMax = 4;

bool has_long_segment(std::string_view directory) {
  for (std::size_t slash = 0; (slash = directory.find('/')) != std::string_view::npos; directory.remove_prefix(slash + 1)) {
    if (slash > kSegmentBytesMax) return true;
  }
  return false;
}

bool has_originals(const parquet::Schema& schema) {
  for (parquet::ColumnId id = 0; id < schema.size(); ++id) {
    if (parquet::is_original(schema[id])) return true;
  }
  return false;
}

// Offsets repeat in another cluster, a restored log and a recreated topic. The hash keeps their objects apart.
std::string file_stem(const Assignment& part, std::string_view connector) {
  const std::string identity = fmt::format("{}/{}/{}/{}/{}", part.cluster_id(), connector, part.stream(), part.topic(), part.incarnation());
  return fmt::format("{}-{:.16}", partition_label(part.topic(), part.partition()), aws::sha256_hex(identity));
}

}  // namespace

std::string partition_label(std::string_view topic, std::uint32_t partition) {
  return fmt::format("{:.128}-{}", key_segment(topic), partition);
}

PartitionWriter::PartitionWriter(const SinkSettings& settings, ObjectStore& store, ParquetRows& rows, Context& context,
                                 const Assignment& part)
    : settings_(settings),
      store_(store),
      rows_(rows),
      context_(context),
      path_(settings.path_template),
      stem_(file_stem(part, context.connector_key())),
      // Query engines skip a file whose name begins with an underscore.
      file_stem_(settings.writes_tables() && stem_.starts_with('_') ? "%5F" + stem_.substr(1) : stem_),
      state_key_(fmt::format("{}{}/{}.json", settings.state_directory(), key_segment(context.connector_key()), stem_)),
      origin_(origin_of(part)),
      durable_next_(part.committed_next()) {
  if (settings.names_objects()) {
    named_ = std::make_unique<Named>(settings, store);
  } else if (settings.format == SinkFormat::kParquet) {
    hive_path_.emplace(settings.path_template);
    tables_ = &rows.tables({part.stream(), part.topic()});
    shared_types_.emplace(settings, store, context, part, stem_);
  } else if (settings.writes_tables()) {
    hive_path_.emplace(settings.path_template);
    text_rows_.emplace(settings);
  }
  if (settings.manages_tables()) table_directory_.emplace(settings, store, context, part, file_stem_);
  if (settings.mode == SinkMode::kUpsert) upserter_.emplace(settings, store, context, *table_directory_);
  if (upserter_) retry_order_.emplace(store, context, table_directory_->state_key(stem_, "order"));
  recover();
}

void PartitionWriter::recover() {
  const auto text = store_.get(state_key_);
  if (!text) return;
  const auto state = Announcement::decode(*text);
  if (!state || (tables_ != nullptr && !state->columns.empty() && !tables_->restore(state->columns))) {
    throw FatalError("s3.corrupt_state", "the state object " + state_key_ + " is corrupt or was written by a newer version",
                     {.hint = "delete it to resume at the committed offset, which can repeat records"});
  }
  bool complete = true;
  for (const AnnouncedObject& object : state->objects) {
    const bool known = object.upload.id.empty() || durable_next_ >= state->next;
    if (known || (abort_or_confirm(object.upload, object.size) && !upserter_)) {
      written_.push_back({{object.upload.key}, object.offsets, object.stem});
    } else {
      if (upserter_) store_.remove(object.upload.key);
      complete = false;
    }
  }
  durable_next_ = std::max(durable_next_, complete ? state->next : state->from);
  if (named_) {
    named_->compared = complete ? state->compared_next : state->compared_from;
    named_->existing.restore(named_->compared);
  }
  std::erase_if(written_, [&](const AnnouncedObject& object) { return object.offsets.next() <= durable_next_; });
  for (const AnnouncedObject& object : written_) {
    std::vector<std::uint64_t>& offsets = written_offsets_[object.stem.empty() ? directory_of_key(object.upload.key) : object.stem];
    std::ranges::copy(object.offsets.values(), std::back_inserter(offsets));
    std::ranges::sort(offsets);
  }
}

bool PartitionWriter::abort_or_confirm(const Upload& attempt, std::uint64_t size) {
  store_.abort_upload(attempt);
  return size == 0 ? store_.exists(attempt.key) : store_.size_of(attempt.key) == size;
}

bool PartitionWriter::is_written(const std::string& directory, std::uint64_t offset) const {
  const auto found = written_offsets_.find(directory);
  return found != written_offsets_.end() && std::ranges::binary_search(found->second, offset);
}

NameTemplate::Input PartitionWriter::input_of(const Batch& batch, const Record& record) const {
  const std::chrono::microseconds time(settings_.path_time == PathTime::kOrigin ? record.event_time_us() : record.timestamp_us());
  return {batch.origin_of(record), std::chrono::seconds(std::chrono::floor<std::chrono::minutes>(time)).count(), &record};
}

void PartitionWriter::claim_directory(const NameTemplate::Input& input, JsonValue payload) {
  if (table_directory_ && table_directory_->claim(input, payload) && shared_types_) shared_types_->begin(input, payload);
}

bool PartitionWriter::apply_marker(const Batch& batch, const Record& record) {
  has_ended_table_ = false;
  if (settings_.mode == SinkMode::kAppend || record.is_redriven()) return false;
  const cdc::Marker::Kind kind = cdc::Marker::of(record).kind;
  if (kind != cdc::Marker::Kind::kBegin && kind != cdc::Marker::Kind::kEnd) return false;
  const NameTemplate::Input input = input_of(batch, record);
  if (upserter_) require_tap_table(source_tables_.read(record));
  claim_directory(input, {});
  upload();
  if (kind == cdc::Marker::Kind::kBegin) {
    if (retry_order_) retry_order_->forget();
    const bool is_empty = upserter_ ? upserter_->begin_reload(input) : table_directory_->restart(input);
    if (is_empty && shared_types_) shared_types_->reset(input, {});
    return false;
  }
  if (upserter_) upserter_->end_reload(input);
  has_ended_table_ = true;
  const bool has_columns =
      !header_or_empty(record, cdc::kColumnsHeader).empty() || !header_or_empty(record, cdc::kTableSchemaHeader).empty();
  if (!has_columns) return false;
  return upserter_ ? table_directory_->files_of(table_directory_->own_directory(input, {}), input.location).own.empty()
                   : !table_directory_->has_own_files(input);
}

void PartitionWriter::set_directory(const Batch& batch, const Record& record, JsonValue payload, std::string& directory) {
  const NameTemplate::Input input = input_of(batch, record);
  const auto minute = std::chrono::floor<std::chrono::minutes>(std::chrono::seconds(input.time));
  if (hive_path_) {
    hive_path_->render(input, payload, directory);
  } else {
    const bool cacheable = !record.is_redriven() && !path_.uses_content();
    if (!cacheable || cached_time_ != minute) {
      cached_directory_ = path_.directory(input);
      cached_time_ = cacheable ? std::optional(minute) : std::nullopt;
    }
    directory = cached_directory_;
  }
}

void PartitionWriter::check_new_directory(const std::string& directory) {
  if (directory.size() + file_stem_.size() + kKeySuffixBytesMax > kKeyBytesMax || has_long_segment(directory)) {
    throw RecordError(
        "record.invalid_name",
        fmt::format("the record's directory has {} bytes; the limits are 255 for one level and 1024 for the key", directory.size()));
  }
  if (const std::string state = settings_.state_directory(); directory.starts_with(state) && !path_.example().starts_with(state)) {
    throw RecordError("record.invalid_name", "the record's directory " + directory + " is inside state_prefix");
  }
  store_.check_directory(directory);
}

void PartitionWriter::select_table(const Batch& batch, const Record& record, std::uint32_t index, JsonValue payload) {
  Entry& entry = entries_[index];
  const NameTemplate::Input input{batch.origin_of(record), 0, &record};
  const DatasetPtr& dataset = shared_types_->find(input, payload, entry.target.directory);
  if (entry.dataset != dataset) entry.dataset = dataset;
  parquet::Tables& tables = record.is_redriven() ? rows_.tables(input.location) : *tables_;
  const parquet::Tables::Rules rules{
      .follows_schema = !header_or_empty(record, cdc::kTableSchemaHeader).empty() && shared_types_->follows_schemas(input, payload, tables),
      .corrects_schema = !dataset->has_first_layout,
      .has_whole_rows = settings_.mode != SinkMode::kAppend,
      .types = dataset->types};
  entry.target.table = entry.has_row ? rows_.select(index, tables, record, rules) : tables.find(record, payload, rules);
}

void PartitionWriter::set_scope(const NameTemplate::Input& input, JsonValue payload, bool is_first) {
  const Upserter::Scope& scope = upserter_->scope_of(input, payload);
  if (scope == entry_scope_) return;
  if (!is_first) throw RecordError("parquet.invalid_fields", "the parts of a split record describe different keys");
  entry_scope_ = scope;
}

void PartitionWriter::note_change_log() {
  is_change_log_ = true;
  context_.set_condition({.code = "parquet.change_log",
                          .severity = Severity::kInfo,
                          .text = "the files are a log of change events, with a row for each insert, update and delete",
                          .hint = "For the current rows, take the last event of each key after the last truncate."});
}

void PartitionWriter::prepare(const Batch& batch, std::uint32_t first, bool ends_empty_table) {
  const bool is_parquet = settings_.format == SinkFormat::kParquet;
  const Dataset* dataset = nullptr;
  bool is_first = true;
  const bool has_rows = settings_.writes_tables();
  if (has_rows) rows_.begin();
  for (std::uint32_t i = 0; i < entries_.size(); ++i) {
    const Record record = batch[first + i];
    Entry& entry = entries_[i];
    if (settings_.format == SinkFormat::kRaw && record.is_tombstone()) {
      throw RecordError("s3.tombstone", "a tombstone has no payload to write in the raw format", {.hint = "set format = \"ndjson\""});
    }
    const JsonValue payload = entry.row = has_rows ? rows_.parse(i, record) : JsonValue();
    entry.has_row = !has_rows || payload.exists();
    entry.skipped = !entry.has_row && !ends_empty_table;
    if (entry.skipped) continue;
    set_directory(batch, record, payload, entry.target.directory);
    entry.skipped = is_written(entry.target.directory, record.offset());
    if (entry.skipped) continue;
    if (table_directory_ && entry.target.directory != claimed_directory_) {
      claim_directory(input_of(batch, record), payload);
      claimed_directory_ = entry.target.directory;
    }
    if (upserter_) set_scope(input_of(batch, record), payload, std::exchange(is_first, false));
    entry.keyed_row = payload;
    if (has_rows && !is_change_log_ && settings_.mode == SinkMode::kAppend && parquet::is_change_envelope(payload)) note_change_log();
    if (is_parquet) {
      select_table(batch, record, i, payload);
      dataset = entry.dataset.get();
    }
  }
  if (text_rows_) encode_text_rows(batch, first);
  for (Entry& entry : entries_) {
    if (entry.skipped) continue;
    const auto found = object_index_.find(entry.target);
    entry.object = found == object_index_.end() ? nullptr : found->second;
    if (path_.uses_content() && entry.object == nullptr) check_new_directory(entry.target.directory);
  }
  if (dataset == nullptr) return;
  rows_.convert(*dataset);
  report_misfits();
}

// Two files that begin and end at one offset would get the same name, so the parts of a split record need the same CSV header.
void PartitionWriter::encode_text_rows(const Batch& batch, std::uint32_t first) {
  const auto encode_all = [&] {
    const Entry* previous = nullptr;
    bool agree = true;
    for (std::uint32_t i = 0; i < entries_.size(); ++i) {
      Entry& entry = entries_[i];
      if (entry.skipped) continue;
      text_rows_->encode(batch[first + i], entry.row, entry.encoded);
      entry.target.header = entry.encoded.header;
      agree = agree && (previous == nullptr || previous->target.header == entry.target.header);
      previous = &entry;
    }
    return agree;
  };
  // The second pass has the columns that later parts have added.
  if (encode_all()) return;
  if (!encode_all()) throw RecordError("file.export", "the parts of a split record describe different columns");
}

void PartitionWriter::prepare_upserts(const Batch& batch, std::uint32_t first, bool ends_empty_table, RetryOrder& order) {
  for (Entry& entry : entries_) entry.keyed_row = {};
  try {
    prepare(batch, first, ends_empty_table);
  } catch (const RecordError&) {
    for (const Entry& entry : entries_) {
      if (entry.keyed_row.kind() == JsonKind::kObject) order.reject(batch, batch[first], entry_scope_, entry.keyed_row);
    }
    // With open objects, their upload precedes the commit of this offset.
    if (objects_.empty()) order.save();
    throw;
  }
  for (Entry& entry : entries_) {
    if (entry.keyed_row.exists()) entry.skipped = !order.admit(batch, batch[first], entry_scope_, entry.keyed_row);
  }
}

void PartitionWriter::report_misfits() {
  const auto for_each_misfit = [&](const auto& visit) {
    for (std::size_t i = 0; i < entries_.size(); ++i) {
      const Entry& entry = entries_[i];
      if (entry.skipped || !entry.has_row) continue;
      for (const parquet::Misfit& misfit : rows_.row(i).misfits)
        visit(entry.dataset->table_name(), (*entry.target.table->schema)[misfit.column].name, misfit.fit);
    }
  };
  for_each_misfit([&](std::string_view table, const std::string& column, values::Fit fit) {
    if (fit > values::Fit::kRespelled && std::ranges::count(entry_scope_.key, column, &KeyColumn::name) > 0)
      throw values::key_misfit(table, column);
  });
  for_each_misfit([&](std::string_view table, const std::string& column, values::Fit fit) { misfits_.add(table, column, fit); });
}

bool PartitionWriter::has_space_for_entries() const {
  std::size_t added = 0;
  for (const Entry& entry : entries_) {
    const Target& target = entry.target;
    if (entry.skipped) continue;
    if (entry.object != nullptr) {
      if (target.table && !entry.object->file->accepts(target.table->schema)) return false;
      continue;
    }
    // Log time only advances, so its previous directory is finished.
    const bool interleaved = path_.uses_content() || settings_.path_time == PathTime::kOrigin;
    if (!interleaved && !objects_.empty() && objects_.begin()->first.directory != target.directory) return false;
    ++added;
  }
  return added == 0 || (offset_bytes_ < kOffsetBytesMax && objects_.size() + added <= settings_.max_open_objects);
}

writers::TextFile& PartitionWriter::text_of(OpenObject& object, const Target& target) const {
  if (object.text) return *object.text;
  return object.text.emplace(
      writers::TextFile::Options{.header = target.header ? std::string_view(*target.header) : "",
                                 .row_end = settings_.separator,
                                 .is_array = settings_.format == SinkFormat::kJson,
                                 .compression = settings_.compression,
                                 .expected_bytes = std::min(settings_.object_size.bytes, settings_.buffer_size.bytes)});
}

std::size_t PartitionWriter::encode(const Batch& batch, const Record& record, std::size_t index, OpenObject& object) {
  if (const parquet::TablePtr& table = entries_[index].target.table) {
    if (!object.file) {
      object.columns = {.dataset = entries_[index].dataset, .table = table};
      object.file =
          std::make_unique<parquet::FileWriter>(settings_.parquet, object.columns.dataset->layout, table->schema, context_.stop());
    }
    object.file->extend(table->schema);
    if (entries_[index].has_row) object.file->append(rows_.row(index));
    return object.file->uncompressed_bytes();
  }
  writers::TextFile& text = text_of(object, entries_[index].target);
  if (text_rows_) {
    if (entries_[index].has_row) text.append(entries_[index].encoded.text);
  } else if (settings_.format == SinkFormat::kRaw) {
    text.append(record.payload_or_empty());
  } else {
    line_.clear();
    settings_.record_envelope ? append_record_json(batch, record, settings_.nested_payload, line_)
                              : append_event_json(batch, record, line_);
    text.append(line_);
  }
  return text.uncompressed_bytes();
}

void PartitionWriter::write_to_draft(OpenObject& object) {
  if (!object.draft) object.draft = store_.create_draft();
  uses_drafts_ = object.draft.has_value();
  if (!object.draft) return;
  if (object.text) return object.draft->append(object.text->take_output());
  object.file->divert_output([&draft = *object.draft](std::string_view bytes) { draft.append(bytes); });
}

void PartitionWriter::count_record(OpenObject& object, std::uint64_t offset, std::size_t size) {
  if (uses_drafts_ && (object.text ? object.text->held_bytes() : object.file->output().size()) >= kDraftStepBytes) write_to_draft(object);
  object.last = offset;
  const std::size_t before = object.offsets.bytes().size();
  object.offsets.add(offset);
  offset_bytes_ += object.offsets.bytes().size() - before;
  const bool stores_offsets = named_ || objects_.size() + written_.size() > 1;
  ++open_records_;
  closed_ = closed_ || size >= settings_.object_size.bytes || (stores_offsets && offset_bytes_ >= kOffsetBytesMax) ||
            open_records_ == settings_.object_records;
}

std::uint32_t PartitionWriter::append(const Batch& batch, std::uint32_t first, PartitionWriter& original) {
  const std::uint64_t offset = batch[first].offset();
  std::uint32_t end = first;
  while (end < batch.size() && batch[end].offset() == offset) ++end;
  if (uploading_offset_ != offset) named_ ? append_named(batch, first, end) : append_to_directories(batch, first, end, original);
  accept(offset);
  return end;
}

void PartitionWriter::accept(std::uint64_t offset) {
  accepted_next_ = offset + 1;
  // The host repeats a failed write at once, but would repeat the upload of accepted records only at its next flush.
  if (closed_ && (named_ || settings_.object_records > 0)) {
    uploading_offset_ = offset;
    upload();
  }
  uploading_offset_.reset();
}

void PartitionWriter::append_to_directories(const Batch& batch, std::uint32_t first, std::uint32_t end, PartitionWriter& original) {
  const std::uint64_t offset = batch[first].offset();
  const bool ends_empty_table = apply_marker(batch, batch[first]);
  entries_.resize(end - first);
  upserter_ ? prepare_upserts(batch, first, ends_empty_table, *original.retry_order_) : prepare(batch, first, ends_empty_table);
  if (closed_ || !has_space_for_entries() || scope_ != entry_scope_) upload();
  if (scope_ != entry_scope_) scope_ = entry_scope_;
  for (std::uint32_t i = 0; i < entries_.size(); ++i) {
    Entry& entry = entries_[i];
    if (entry.skipped) continue;
    if (entry.object == nullptr) entry.object = object_index_[entry.target] = &objects_[entry.target];
    OpenObject& object = *entry.object;
    if (object.offsets.bytes().empty()) object.first = offset;
    count_record(object, offset, encode(batch, batch[first + i], i, object));
    if (upserter_ && entry.has_row) object.rows.push_back({.number = ++rows_added_, .is_delete = rows_.is_delete(i)});
  }
}

std::size_t PartitionWriter::buffered_bytes() const {
  std::size_t total = 0;
  for (const auto& [target, object] : objects_)
    total += object.file ? object.file->memory_bytes() : object.text ? object.text->held_bytes() : object.body.size();
  return total;
}

void PartitionWriter::seal(const Target& target, OpenObject& object) const {
  if (object.sealed) return;
  if (object.file) {
    context_.throw_if_cancelled();
    if (target.table && object.file->accepts(target.table->schema)) object.file->extend(target.table->schema);
    object.columns.schema = object.file->schema();
    if (object.columns.dataset && object.columns.dataset->keeps_originals() && has_originals(*object.columns.schema)) {
      const parquet::FileLayout layout = object.columns.dataset->common_layout();
      object.columns_body = parquet::FileWriter(settings_.parquet, layout, object.columns.schema, context_.stop()).finish();
    }
    object.body = object.file->finish();
    object.file.reset();
  }
  if (object.avro) object.avro->end_block(object.body);
  if (object.text) object.body = object.text->finish(context_.stop());
  object.text.reset();
  if (object.draft) object.draft->append(std::exchange(object.body, {}));
  object.sealed = true;
}

// Returns or throws only after every thread has ended.
void PartitionWriter::for_each_object(std::size_t threads, const std::function<void(const Target&, OpenObject&)>& work) {
  std::vector<std::pair<const Target, OpenObject>*> all;
  all.reserve(objects_.size());
  for (auto& entry : objects_) all.push_back(&entry);
  std::atomic<std::size_t> next = 0;
  const auto run = [&] {
    for (std::size_t i = next++; i < all.size(); i = next++) work(all[i]->first, all[i]->second);
  };
  std::vector<std::future<void>> others;
  // If no thread can be started, the task is deferred and finds nothing left to do.
  while (others.size() + 1 < std::min(threads, all.size())) others.push_back(std::async(std::launch::async | std::launch::deferred, run));
  run();
  for (std::future<void>& other : others) other.get();
}

std::vector<SharedTypes::File> PartitionWriter::seal_all() {
  const unsigned threads = tables_ != nullptr ? std::min(std::thread::hardware_concurrency(), kEncodingThreadsMax) : 1;
  for_each_object(threads, [&](const Target& target, OpenObject& object) { seal(target, object); });
  std::vector<SharedTypes::File> files;
  for (const auto& [target, object] : objects_) {
    if (target.table) files.push_back(object.columns);
  }
  return files;
}

Upload PartitionWriter::create_upload(const Target& target, const OpenObject& object) {
  if (named_) {
    const std::string key = named_key(target.directory, object.first);
    if (!store_.exists(key)) return store_.create_upload(key);
    throw FatalError("s3.object_exists", "another writer has created the object " + key + " since the sink began it",
                     {.hint = "stop the other writer, such as a Kafka Connect job; then restart this connector"});
  }
  // With both offsets in the key, a stale writer can never replace an object with a shorter one.
  const std::string suffix = (upserter_ ? table_directory_->partition_suffix(scope_.partition) : "") + settings_.extension();
  const std::string key = fmt::format("{}{}-{:020}-{}{}", target.directory, file_stem_, object.first, object.last, suffix);
  return store_.create_upload(upserter_ ? upserter_->upload_key(scope_, key) : key);
}

void PartitionWriter::announce() {
  Announcement state{.from = durable_next_, .next = accepted_next_, .objects = written_, .origin = origin_};
  if (tables_ != nullptr) state.columns = tables_->inferred();
  if (named_) {
    state.is_named = true;
    state.compared_from = named_->compared;
    state.compared_next = named_->existing.progress();
  }
  for (auto& [target, object] : objects_) {
    const std::uint64_t size = named_ ? object.body.size() : 0;
    if (object.in_doubt) {
      object.complete = abort_or_confirm(*object.attempt, size);
      if (!object.complete) object.attempt.reset();
      object.in_doubt = false;
    }
    if (!object.attempt) object.attempt = create_upload(target, object);
    state.objects.push_back({*object.attempt, object.offsets, named_ ? target.directory : "", size});
  }
  if (!objects_.empty() && std::ranges::all_of(objects_, [](const auto& entry) { return entry.second.complete; })) return;
  store_.put(state_key_, state.encode());
}

void PartitionWriter::send(OpenObject& object) {
  if (object.complete) return;
  if (!object.columns_body.empty()) {
    store_.complete_upload(store_.create_upload(columns_file_of(object.attempt->key)), object.columns_body);
    object.columns_body.clear();
  }
  object.in_doubt = true;
  try {
    object.draft ? store_.complete_draft(*object.attempt, *object.draft) : store_.complete_upload(*object.attempt, object.body);
  } catch (const S3Error& error) {
    // A lifecycle rule removes all uploads of a long outage.
    for (auto& [target, other] : objects_) other.in_doubt = other.in_doubt || (!other.complete && error.is("NoSuchUpload"));
    throw;
  }
  object.in_doubt = false;
  object.complete = true;
}

void PartitionWriter::send_all() {
  announce();
  for_each_object(store_.concurrent_uploads(), [&](const Target& /*target*/, OpenObject& object) { send(object); });
}

void PartitionWriter::upload_upserts(const std::vector<SharedTypes::File>& files) {
  retry_order_->save();
  if (!has_last_rows_) {
    std::vector<Upserter::NewFile> added;
    added.reserve(objects_.size());
    for (auto& [target, object] : objects_) added.push_back({target.directory, &object.body, &object.rows});
    upserter_->keep_last_rows(scope_, added);
    has_last_rows_ = true;
  }
  send_all();
  // Recovery keeps the objects that are announced without an upload ID.
  Announcement done{.from = durable_next_, .next = accepted_next_, .columns = tables_->inferred(), .origin = origin_};
  std::map<std::string, bool> uploaded;
  for (const auto& [target, object] : objects_) {
    uploaded[object.attempt->key] = !object.rows.empty();
    done.objects.push_back({{object.attempt->key}, object.offsets});
  }
  if (upserter_->remove_earlier_rows(scope_, uploaded)) shared_types_->reset(files.front().dataset->name, files.front().dataset->types);
  if (shared_types_->exchange(files)) (void)shared_types_->exchange(files);
  store_.put(state_key_, done.encode());
}

void PartitionWriter::upload() {
  if (!objects_.empty()) {
    closed_ = true;
    const std::vector<SharedTypes::File> files = seal_all();
    if (upserter_) {
      upload_upserts(files);
    } else {
      const bool has_new_types = shared_types_ && shared_types_->exchange(files);
      send_all();
      // Another worker may have replaced the object at the same time.
      if (has_new_types) (void)shared_types_->exchange(files);
    }
    store_.wrote_data();
  } else if (named_ && accepted_next_ > durable_next_ && named_->existing.progress() != named_->compared) {
    announce();
  }
  if (named_) named_->compared = named_->existing.progress();
  durable_next_ = std::max(durable_next_, accepted_next_);
  for (Entry& entry : entries_) entry.object = nullptr;
  object_index_.clear();
  objects_.clear();
  offset_bytes_ = 0;
  open_records_ = 0;
  closed_ = has_last_rows_ = false;
  std::erase_if(written_, [&](const AnnouncedObject& object) { return object.offsets.next() <= durable_next_; });
  if (written_.empty()) written_offsets_.clear();
}

}  // namespace sluice::s3
