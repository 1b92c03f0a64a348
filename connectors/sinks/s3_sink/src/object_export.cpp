// SPDX-License-Identifier: Apache-2.0
#include "object_export.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/retry_call.hpp>

namespace sluice::s3 {
namespace {

constexpr std::uint64_t kUploadPartsMax = 10'000;

// The daemon does not repeat an action, so this class retries each request with the `connect` settings.
class ObjectUpload {
 public:
  ObjectUpload(const SinkSettings& settings, Context& context) : settings_(settings), context_(context), client_(settings, context) {}
  ObjectUpload(const ObjectUpload&) = delete;
  ObjectUpload& operator=(const ObjectUpload&) = delete;

  ~ObjectUpload() {
    try {
      if (!upload_.id.empty()) client_.abort_upload(upload_);
    } catch (const std::exception& error) {
      context_.log(LogLevel::kWarn, std::string("an incomplete upload remains: ") + error.what());
    }
  }

  bool exists() {
    bool found = false;
    with_retries([&] { found = client_.exists(settings_.export_key); });
    return found;
  }

  void begin() {
    with_retries([&] { upload_ = client_.create_upload(settings_.export_key, settings_.object_headers()); });
  }

  void send_file() {
    std::ifstream file(settings_.export_file, std::ios::binary | std::ios::ate);
    if (!file) writers::throw_export_error("read", settings_.export_file);
    auto left = static_cast<std::uint64_t>(file.tellg());
    file.seekg(0);
    const std::uint64_t part_bytes = std::max(settings_.part_size.bytes, (left / kUploadPartsMax) + 1);
    for (std::string part; left > 0 || etags_.empty(); left -= part.size()) {
      part.resize(std::min(left, part_bytes));
      if (!file.read(part.data(), std::ssize(part))) writers::throw_export_error("read", settings_.export_file);
      with_retries([&] { etags_.push_back(client_.upload_part(upload_, etags_.size() + 1, part)); });
    }
  }

  void complete(bool only_new) {
    with_retries([&] { client_.join_parts(upload_, etags_, only_new); });
    upload_ = {};
  }

 private:
  void with_retries(const std::function<void()>& request) const { retry_or_throw(context_, settings_.connect.policy(), request); }

  const SinkSettings& settings_;
  Context& context_;
  Client client_;
  Upload upload_;
  std::vector<std::string> etags_;
};

}  // namespace

writers::ExportSettings export_settings(const SinkSettings& settings) {
  return {.path = settings.export_file,
          .format = settings.table_format(),
          .compression = settings.compression,
          .csv = settings.csv,
          .parquet = settings.parquet,
          .columns = settings.export_columns};
}

std::string check_export(const SinkSettings& settings, Context& context) {
  ObjectUpload upload(settings, context);
  const bool exists = settings.existing_files != ExistingFiles::kReplace && upload.exists();
  if (!exists) upload.begin();
  std::string result;
  JsonWriter(result).begin_object().key("exists").boolean(exists).end_object();
  return result;
}

std::string finish_export(const SinkSettings& settings, Context& context, std::string_view arguments) {
  std::string result = writers::TableExport(export_settings(settings), context).finish(arguments);
  const bool only_new = settings.existing_files != ExistingFiles::kReplace;
  ObjectUpload upload(settings, context);
  upload.begin();
  upload.send_file();
  // Some servers ignore the condition of the last request.
  if (only_new && upload.exists()) {
    throw FatalError("s3.object_exists", fmt::format("another writer has created {} during the export", settings.export_key),
                     {.hint = "Pass --replace to replace the object."});
  }
  upload.complete(only_new);
  return result;
}

}  // namespace sluice::s3
