// SPDX-License-Identifier: Apache-2.0
#include "write_access.hpp"

#include <fmt/format.h>

#include <utility>

#include "key_template.hpp"
#include "object_template.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kRememberedDirectoriesMax = 10'000;
constexpr const char* kProbeName = "sluice-access-check";

std::string lacks(const SinkSettings& settings, std::string_view permission, std::string_view directory, const S3Error& error) {
  return fmt::format("no permission for {} on s3://{}/{}*: {}", permission, settings.bucket, directory, error.what());
}

constexpr const char* kGrantHint = "grant the permission, or set `encryption` or `acl` as the bucket's policy requires";

}  // namespace

void WriteAccess::probe(const std::string& directory, Fields headers) {
  const Upload upload = client_.create_upload(directory + kProbeName, std::move(headers));
  try {
    client_.abort_upload(upload);
  } catch (const S3Error& error) {
    if (!error.is("AccessDenied")) throw;
    context_.set_condition({.code = "s3.missing_permission",
                            .subject = "s3:AbortMultipartUpload",
                            .text = lacks(settings_, "s3:AbortMultipartUpload", directory, error),
                            .hint = "grant the permission; the sink needs it after a failed upload or a crash"});
  }
}

void WriteAccess::check_at_open() {
  const std::string state = settings_.state_directory() + key_segment(context_.connector_key()) + '/';
  const char* permission = "s3:GetObject";
  try {
    (void)client_.get(state + kProbeName);
    permission = "s3:PutObject";
    probe(state, settings_.state_headers());
  } catch (const S3Error& error) {
    if (!error.is("AccessDenied")) throw;
    throw ConnectorError("s3.missing_permission", lacks(settings_, permission, state, error), {.hint = kGrantHint});
  }
  const std::string data = settings_.names_objects() ? ObjectTemplate(settings_.object_template).example_directory()
                                                     : PathTemplate(settings_.path_template).example();
  try {
    probe(data, settings_.object_headers());
  } catch (const S3Error& error) {
    if (!error.is("AccessDenied")) throw;
    // A policy may allow only the directories of real records, which are unknown here.
    data_in_doubt_ = true;
    context_.set_condition({.code = "s3.missing_permission",
                            .subject = "s3:PutObject",
                            .text = lacks(settings_, "s3:PutObject", data, error),
                            .hint = "grant the permission for the directories of path_template; x stands for each placeholder"});
  }
}

void WriteAccess::check_directory(const std::string& directory) {
  if (writable_.contains(directory)) return;
  try {
    probe(directory, settings_.object_headers());
  } catch (const S3Error& error) {
    if (error.is("KeyTooLongError") || error.is("InvalidURI") || error.is("XMinioInvalidObjectName")) {
      throw RecordError("record.invalid_name", error.what());
    }
    if (!error.is("AccessDenied")) throw;
    // Throws if everything is denied, which is no record's fault.
    probe(settings_.state_directory() + key_segment(context_.connector_key()) + '/', settings_.state_headers());
    throw TransientError("s3.missing_permission", lacks(settings_, "s3:PutObject", directory, error), {.hint = kGrantHint});
  }
  if (writable_.size() == kRememberedDirectoriesMax) writable_.clear();
  writable_.insert(directory);
}

void WriteAccess::wrote_data() {
  if (std::exchange(data_in_doubt_, false)) context_.clear_condition("s3.missing_permission", "s3:PutObject");
}

}  // namespace sluice::s3
