// SPDX-License-Identifier: Apache-2.0
// S3's XML documents. Each parser throws S3Error if it gets an error document or anything else that it does not expect.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/outcome.hpp>

namespace sluice::s3 {

// A response that reports a failure. No record is at fault, so the daemon retries and moves no offset.
class S3Error : public ConnectorError {
 public:
  S3Error(std::string s3_code, std::string text, ErrorDetail detail = {})
      : ConnectorError("s3.request_failed", std::move(text), std::move(detail)), s3_code_(std::move(s3_code)) {}
  // Compares S3's own error code, such as "NoSuchKey".
  [[nodiscard]] bool is(std::string_view s3_code) const { return s3_code_ == s3_code; }

 private:
  std::string s3_code_;
};

struct ObjectInfo {
  std::string key{};
  std::string etag{};
  std::uint64_t size = 0;
  std::int64_t modified_us = 0;  // 0 if unknown; on AWS, the start of the upload
};

struct ListPage {
  std::vector<ObjectInfo> objects{};
  std::string next_token{};         // empty on the last page
  std::int64_t server_time_us = 0;  // 0 if unknown
};

[[noreturn]] void throw_error_response(std::string_view operation, std::string_view xml, int status, Duration retry_after = {});
[[nodiscard]] ListPage parse_listing(std::string_view xml);
// Returns 0 if the value of a Date header is invalid.
[[nodiscard]] std::int64_t parse_http_date(const std::string& text);
[[nodiscard]] std::string parse_upload_id(std::string_view xml);
// Builds a CompleteMultipartUpload request from the ETag header of each part, in order.
[[nodiscard]] std::string completion_request(const std::vector<std::string>& etags);
// CompleteMultipartUpload can fail after it has sent status 200.
void check_completion(std::string_view xml);

}  // namespace sluice::s3
