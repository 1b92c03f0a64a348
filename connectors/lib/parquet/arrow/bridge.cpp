// SPDX-License-Identifier: Apache-2.0
#include "../bridge.h"

#include <arrow/array.h>
#include <arrow/array/builder_primitive.h>
#include <arrow/array/util.h>
#include <arrow/buffer.h>
#include <arrow/c/bridge.h>
#include <arrow/compute/api_vector.h>
#include <arrow/compute/cast.h>
#include <arrow/compute/exec.h>
#include <arrow/io/interfaces.h>
#include <arrow/memory_pool.h>
#include <arrow/record_batch.h>
#include <arrow/table.h>
#include <arrow/util/byte_size.h>
#include <arrow/util/compression.h>
#include <arrow/util/thread_pool.h>
#include <parquet/arrow/reader.h>
#include <parquet/arrow/writer.h>
#include <parquet/file_reader.h>
#include <parquet/metadata.h>

#include <algorithm>
#include <limits>
#include <random>
#include <unordered_set>
#include <utility>

struct sluice_parquet_writer {
  std::shared_ptr<arrow::Schema> schema;
  sluice_parquet_output output{};
  parquet::WriterProperties::Builder properties;
  std::unique_ptr<parquet::arrow::FileWriter> file;  // opened for the first row group, whose values choose the encodings
};

struct sluice_parquet_reader {
  std::unique_ptr<parquet::arrow::FileReader> file;
  std::unique_ptr<arrow::RecordBatchReader> batches;
};

namespace {

using arrow::Result;
using arrow::Status;

constexpr std::int64_t kBatchBytes = 4 << 20;
constexpr std::int64_t kBatchRowsMin = 16;
constexpr std::int64_t kBatchRowsMax = 1024;
constexpr std::int64_t kStreamBuffersBytes = 32 << 20;  // of all columns together
// Encoding columns in parallel holds all their encoders and pages at once, and cannot be stopped.
constexpr int kParallelColumnsMax = 64;
constexpr std::int64_t kParallelBytesMin = 4 << 20;
constexpr std::int64_t kParallelBytesMax = 48 << 20;
constexpr int kEncodingThreadsMax = 4;
constexpr std::int64_t kSampledPairs = 256;

// Arrow's default allocator keeps freed memory for each thread.
arrow::MemoryPool* pool() {
  return arrow::system_memory_pool();
}

template <typename Work>
const char* guarded(Work work) noexcept {
  thread_local std::string error;
  try {
    const Status status = work();
    if (status.ok()) return nullptr;
    error = status.message();
  } catch (const std::exception& exception) {
    error = exception.what();
  }
  return error.c_str();
}

class Output final : public arrow::io::OutputStream {
 public:
  explicit Output(sluice_parquet_output output) : output_(output) {}

  Status Close() override { return Status::OK(); }
  [[nodiscard]] bool closed() const override { return false; }
  [[nodiscard]] Result<std::int64_t> Tell() const override { return size_; }
  Status Write(const void* data, std::int64_t size) override {
    if (output_.append(output_.context, static_cast<const char*>(data), size) != 0) return Status::OutOfMemory("out of memory");
    size_ += size;
    return Status::OK();
  }

 private:
  sluice_parquet_output output_;
  std::int64_t size_ = 0;
};

class Input final : public arrow::io::RandomAccessFile {
 public:
  explicit Input(sluice_parquet_input input) : input_(input), size_(static_cast<std::int64_t>(input.size)) {}

  Status Close() override { return Status::OK(); }
  [[nodiscard]] bool closed() const override { return false; }
  [[nodiscard]] Result<std::int64_t> Tell() const override { return position_; }
  Result<std::int64_t> GetSize() override { return size_; }
  Status Seek(std::int64_t position) override {
    if (position < 0 || position > size_) return Status::IOError("an offset is outside the file");
    position_ = position;
    return Status::OK();
  }
  Result<std::int64_t> Read(std::int64_t size, void* out) override {
    size = available(size);
    if (input_.read(input_.context, position_, static_cast<char*>(out), size) != 0) return Status::IOError("a read failed");
    position_ += size;
    return size;
  }
  Result<std::shared_ptr<arrow::Buffer>> Read(std::int64_t size) override {
    ARROW_ASSIGN_OR_RAISE(std::shared_ptr<arrow::Buffer> buffer, arrow::AllocateBuffer(available(size), pool()));
    ARROW_RETURN_NOT_OK(Read(buffer->size(), buffer->mutable_data()));
    return buffer;
  }

 private:
  [[nodiscard]] std::int64_t available(std::int64_t size) const { return std::clamp<std::int64_t>(size, 0, size_ - position_); }

  sluice_parquet_input input_;
  std::int64_t size_;
  std::int64_t position_ = 0;
};

int count_leaves(const arrow::FieldVector& fields) {
  int leaves = 0;
  for (const auto& field : fields) leaves += std::max(1, count_leaves(field->type()->fields()));
  return leaves;
}

// Samples pairs of neighbours from the whole column, so it finds runs as well as scattered repeats.
bool looks_unique(const arrow::Array& column) {
  const std::int64_t stride = column.length() / kSampledPairs;
  const int width = column.type()->byte_width();
  const bool is_text = arrow::is_binary_like(column.type_id());
  if (stride < 2 || (!is_text && width <= 0)) return false;
  const auto value_at = [&](std::int64_t i) {
    if (is_text) return static_cast<const arrow::BinaryArray&>(column).GetView(i);
    return std::string_view(column.data()->GetValues<char>(1, (column.offset() + i) * width), static_cast<std::size_t>(width));
  };
  std::unordered_set<std::string_view> seen(2 * kSampledPairs);
  std::minstd_rand random(static_cast<std::uint32_t>(stride));
  for (std::int64_t pair = 0; pair < kSampledPairs; ++pair) {
    const std::int64_t i = (pair * stride) + (static_cast<std::int64_t>(random()) % (stride - 1));
    if (!seen.insert(value_at(i)).second || !seen.insert(value_at(i + 1)).second) return false;
  }
  return true;
}

// A dictionary of unique values costs time and makes the file larger.
void skip_dictionaries(const std::string& path, const arrow::Array& column, parquet::WriterProperties::Builder& properties) {
  if (column.type_id() != arrow::Type::STRUCT) {
    if (looks_unique(column)) properties.disable_dictionary(path);
    return;
  }
  const auto& members = static_cast<const arrow::StructArray&>(column);
  for (int i = 0; i < members.num_fields(); ++i)
    skip_dictionaries(path + '.' + column.type()->field(i)->name(), *members.field(i), properties);
}

Status open_file(sluice_parquet_writer& writer) {
  static const Status limited = arrow::SetCpuThreadPoolCapacity(std::min(arrow::GetCpuThreadPoolCapacity(), kEncodingThreadsMax));
  ARROW_RETURN_NOT_OK(limited);
  const auto conversion = parquet::ArrowWriterProperties::Builder().set_use_threads(true)->build();
  return parquet::arrow::FileWriter::Open(*writer.schema, pool(), std::make_shared<Output>(writer.output), writer.properties.build(),
                                          conversion)
      .Value(&writer.file);
}

Status configure(sluice_parquet_writer& writer, const char* codec, sluice_parquet_output output) {
  ARROW_ASSIGN_OR_RAISE(const auto compression, arrow::util::Codec::GetCompressionType(codec));
  writer.output = output;
  parquet::WriterProperties::Builder& properties = writer.properties;
  properties.memory_pool(pool())->compression(compression)->enable_page_checksum();
  properties.max_row_group_length(std::numeric_limits<std::int32_t>::max());
  if (compression == arrow::Compression::GZIP) properties.compression_level(6);  // zlib's default; Arrow's is 9
  // A column of many distinct values gives up its dictionary at this size.
  properties.dictionary_pagesize_limit(256 << 10);
  return Status::OK();
}

Status write_row_group(sluice_parquet_writer& writer, const arrow::RecordBatch& batch) {
  if (!writer.file) {
    for (int i = 0; i < batch.num_columns(); ++i) skip_dictionaries(batch.column_name(i), *batch.column(i), writer.properties);
    ARROW_RETURN_NOT_OK(open_file(writer));
  }
  const std::int64_t bytes = arrow::util::TotalBufferSize(batch);
  if (bytes >= kParallelBytesMin && bytes <= kParallelBytesMax && count_leaves(writer.schema->fields()) <= kParallelColumnsMax) {
    ARROW_RETURN_NOT_OK(writer.file->NewBufferedRowGroup());
    return writer.file->WriteRecordBatch(batch);
  }
  // Unlike WriteRecordBatch, this holds the encoder of only one column at a time.
  ARROW_RETURN_NOT_OK(writer.file->NewRowGroup());
  for (const auto& column : batch.columns()) ARROW_RETURN_NOT_OK(writer.file->WriteColumnChunk(*column));
  return Status::OK();
}

Status copy_kept_rows(parquet::arrow::FileReader& file, const std::uint8_t* keep, sluice_parquet_writer& writer) {
  arrow::compute::ExecContext context(pool());
  for (int i = 0; i < file.num_row_groups(); ++i) {
    ARROW_ASSIGN_OR_RAISE(const auto group, file.ReadRowGroup(i));
    arrow::BooleanBuilder builder(pool());
    ARROW_RETURN_NOT_OK(builder.AppendValues(keep, group->num_rows()));
    keep += group->num_rows();
    ARROW_ASSIGN_OR_RAISE(const auto mask, builder.Finish());
    ARROW_ASSIGN_OR_RAISE(const auto rows, group->CombineChunksToBatch(pool()));
    ARROW_ASSIGN_OR_RAISE(const auto kept, arrow::compute::Filter(rows, mask, arrow::compute::FilterOptions::Defaults(), &context));
    if (kept.length() > 0) ARROW_RETURN_NOT_OK(write_row_group(writer, *kept.record_batch()));
  }
  return Status::OK();
}

// `values` is null for a column that the file lacks.
Result<std::shared_ptr<arrow::ArrayData>> widen(std::shared_ptr<arrow::ArrayData> values, std::int64_t length,
                                                const std::shared_ptr<arrow::DataType>& type) {
  if (values && values->type->Equals(type)) return values;
  if (!values || values->GetNullCount() == length) {
    ARROW_ASSIGN_OR_RAISE(const auto nulls, arrow::MakeArrayOfNull(type, length, pool()));
    return nulls->data();
  }
  if (type->num_fields() == 0) {
    arrow::compute::ExecContext context(pool());
    ARROW_ASSIGN_OR_RAISE(const auto cast, arrow::compute::Cast(values, type, arrow::compute::CastOptions::Safe(), &context));
    return cast.array();
  }
  if (values->type->id() != type->id()) return Status::Invalid("a column has changed from ", *values->type, " to ", *type);
  const auto wider = values->Copy();
  wider->type = type;
  wider->child_data.clear();
  for (const auto& field : type->fields()) {
    const auto* const members = dynamic_cast<const arrow::StructType*>(values->type.get());
    const int index = members != nullptr ? members->GetFieldIndex(field->name()) : 0;
    const auto child = index >= 0 ? values->child_data[index] : nullptr;
    ARROW_ASSIGN_OR_RAISE(wider->child_data.emplace_back(), widen(child, child ? child->length : values->offset + length, field->type()));
  }
  return wider;
}

Status copy_widened_rows(parquet::arrow::FileReader& file, sluice_parquet_writer& writer) {
  for (int i = 0; i < file.num_row_groups(); ++i) {
    ARROW_ASSIGN_OR_RAISE(const auto group, file.ReadRowGroup(i));
    ARROW_ASSIGN_OR_RAISE(const auto rows, group->CombineChunksToBatch(pool()));
    arrow::ArrayDataVector columns;
    for (const auto& field : writer.schema->fields()) {
      const auto column = rows->GetColumnByName(field->name());
      ARROW_ASSIGN_OR_RAISE(columns.emplace_back(), widen(column ? column->data() : nullptr, rows->num_rows(), field->type()));
    }
    const auto batch = arrow::RecordBatch::Make(writer.schema, rows->num_rows(), std::move(columns));
    ARROW_RETURN_NOT_OK(batch->Validate());
    ARROW_RETURN_NOT_OK(write_row_group(writer, *batch));
  }
  return Status::OK();
}

const char* writer_open(ArrowSchema* schema, const char* codec, sluice_parquet_output output, sluice_parquet_writer** result) {
  return guarded([&]() -> Status {
    auto writer = std::make_unique<sluice_parquet_writer>();
    ARROW_ASSIGN_OR_RAISE(writer->schema, arrow::ImportSchema(schema));
    ARROW_RETURN_NOT_OK(configure(*writer, codec, output));
    *result = writer.release();
    return Status::OK();
  });
}

const char* writer_write(sluice_parquet_writer* writer, ArrowArray* rows) {
  return guarded([&]() -> Status {
    ARROW_ASSIGN_OR_RAISE(const auto batch, arrow::ImportRecordBatch(rows, writer->schema));
    ARROW_RETURN_NOT_OK(batch->Validate());
    return write_row_group(*writer, *batch);
  });
}

const char* writer_finish(sluice_parquet_writer* writer) {
  return guarded([&]() -> Status {
    if (!writer->file) ARROW_RETURN_NOT_OK(open_file(*writer));
    return writer->file->Close();
  });
}

void writer_free(sluice_parquet_writer* writer) {
  delete writer;
}

const char* reader_open(sluice_parquet_input input, int int96_nanoseconds, sluice_parquet_file* file, sluice_parquet_reader** result) {
  return guarded([&]() -> Status {
    const auto source = std::make_shared<Input>(input);
    const std::shared_ptr<parquet::FileMetaData> metadata = parquet::ReadMetaData(source);
    parquet::ReaderProperties properties(pool());
    properties.enable_buffered_stream();
    properties.set_buffer_size(std::clamp<std::int64_t>(kStreamBuffersBytes / std::max(1, metadata->num_columns()), 16 << 10, 4 << 20));
    properties.set_page_checksum_verification(true);
    parquet::ArrowReaderProperties conversion(/*use_threads=*/false);
    conversion.set_pre_buffer(false);
    conversion.set_arrow_extensions_enabled(true);
    conversion.set_coerce_int96_timestamp_unit(int96_nanoseconds != 0 ? arrow::TimeUnit::NANO : arrow::TimeUnit::MICRO);
    parquet::arrow::FileReaderBuilder builder;
    ARROW_RETURN_NOT_OK(builder.Open(source, properties, metadata));
    auto reader = std::make_unique<sluice_parquet_reader>();
    ARROW_ASSIGN_OR_RAISE(reader->file, builder.memory_pool(pool())->properties(conversion)->Build());
    *file = {.row_groups = metadata->num_row_groups(), .has_int96 = 0};
    for (int i = 0; i < metadata->num_columns(); ++i) {
      if (metadata->schema()->Column(i)->physical_type() == parquet::Type::INT96) file->has_int96 = 1;
    }
    *result = reader.release();
    return Status::OK();
  });
}

const char* reader_describe(sluice_parquet_reader* reader, std::int32_t index, sluice_parquet_row_group* result) {
  return guarded([&]() -> Status {
    constexpr std::int64_t kSane = std::int64_t{1} << 48;
    const auto group = reader->file->parquet_reader()->metadata()->RowGroup(index);
    if (group->num_rows() < 0 || group->num_rows() > kSane) return Status::Invalid("a row group has an invalid row count");
    *result = {.rows = group->num_rows(), .begin = kSane, .end = 0};
    for (int i = 0; i < group->num_columns(); ++i) {
      const auto chunk = group->ColumnChunk(i);
      const bool has_dictionary = chunk->has_dictionary_page() && chunk->dictionary_page_offset() > 0;
      const std::int64_t begin =
          std::clamp<std::int64_t>(has_dictionary ? chunk->dictionary_page_offset() : chunk->data_page_offset(), 0, kSane);
      result->begin = std::min(result->begin, begin);
      result->end = std::max(result->end, begin + std::clamp<std::int64_t>(chunk->total_compressed_size(), 0, kSane));
    }
    return Status::OK();
  });
}

const char* reader_start(sluice_parquet_reader* reader, std::int32_t index) {
  return guarded([&]() -> Status {
    reader->batches.reset();
    reader->file->set_batch_size(kBatchRowsMin);
    ARROW_ASSIGN_OR_RAISE(reader->batches, reader->file->GetRecordBatchReader({index}));
    return Status::OK();
  });
}

const char* reader_next(sluice_parquet_reader* reader, ArrowSchema* schema, ArrowArray* rows) {
  return guarded([&]() -> Status {
    ARROW_ASSIGN_OR_RAISE(const auto batch, reader->batches->Next());
    if (!batch) return Status::OK();
    ARROW_RETURN_NOT_OK(batch->Validate());
    // The footer has only encoded sizes, and a dictionary can expand without limit.
    const std::int64_t fitting = batch->num_rows() * kBatchBytes / std::max<std::int64_t>(1, arrow::util::TotalBufferSize(*batch));
    reader->file->set_batch_size(std::clamp(std::min(fitting, 4 * batch->num_rows()), kBatchRowsMin, kBatchRowsMax));
    return arrow::ExportRecordBatch(*batch, rows, schema);
  });
}

void reader_free(sluice_parquet_reader* reader) {
  delete reader;
}

// `work` gets the file's parquet::arrow::FileReader.
template <typename Work>
const char* with_file(sluice_parquet_input input, Work work) {
  sluice_parquet_file file{};
  sluice_parquet_reader* opened = nullptr;
  if (const char* error = reader_open(input, 0, &file, &opened)) return error;
  const std::unique_ptr<sluice_parquet_reader> reader(opened);
  return guarded([&]() -> Status { return work(*reader->file); });
}

}  // namespace

__attribute__((visibility("default"))) const sluice_parquet_api* sluice_parquet_v1() {
  static constexpr sluice_parquet_api kApi{writer_open,     writer_write, writer_finish, writer_free, reader_open,
                                           reader_describe, reader_start, reader_next,   reader_free};
  return &kApi;
}

__attribute__((visibility("default"))) const char* sluice_parquet_filter(sluice_parquet_input input, const std::uint8_t* keep,
                                                                         std::int64_t rows, const char* codec,
                                                                         sluice_parquet_output output) {
  sluice_parquet_writer writer;
  const char* error = with_file(input, [&](parquet::arrow::FileReader& file) -> Status {
    const auto metadata = file.parquet_reader()->metadata();
    std::int64_t total = 0;
    for (int i = 0; i < file.num_row_groups(); ++i) total += metadata->RowGroup(i)->num_rows();
    if (total != rows) return Status::Invalid("the file has another number of rows than the filter");
    ARROW_RETURN_NOT_OK(file.GetSchema(&writer.schema));
    ARROW_RETURN_NOT_OK(configure(writer, codec, output));
    return copy_kept_rows(file, keep, writer);
  });
  return error != nullptr ? error : writer_finish(&writer);
}

__attribute__((visibility("default"))) const char* sluice_parquet_join(const sluice_parquet_input* inputs, std::size_t count,
                                                                       const char* codec, sluice_parquet_output output) {
  sluice_parquet_writer writer;
  const char* error = with_file(inputs[count - 1], [&](parquet::arrow::FileReader& last) -> Status {
    ARROW_RETURN_NOT_OK(last.GetSchema(&writer.schema));
    return configure(writer, codec, output);
  });
  for (std::size_t i = 0; i < count && error == nullptr; ++i)
    error = with_file(inputs[i], [&](parquet::arrow::FileReader& file) { return copy_widened_rows(file, writer); });
  return error != nullptr ? error : writer_finish(&writer);
}
