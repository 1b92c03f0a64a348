// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/s3/responses.hpp"

#include <fmt/format.h>

#include <charconv>
#include <ctime>
#include <pugixml.hpp>
#include <sstream>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/aws/responses.hpp"

namespace sluice::s3 {
namespace {

const char* hint_for(std::string_view code, int status) {
  if (code == "NoSuchBucket") return "create the bucket, or correct the bucket setting";
  if (code == "RequestTimeTooSkewed") return "synchronise this machine's clock";
  if (code == "ExpiredToken") return "renew the temporary credentials";
  if (code == "AuthorizationHeaderMalformed" || status / 100 == 3) return "set aws.region to the bucket's region, and check `url`";
  if (code.starts_with("KMS.")) return "check the KMS key and the permissions kms:GenerateDataKey and kms:Decrypt";
  if (status == 403) return "check the credentials and their permissions on the bucket";
  if (code.empty() && status < 500) return "check the scheme and port of url: it must be the S3 API, not a web console";
  return "";
}

pugi::xml_node load_root(pugi::xml_document& document, std::string_view xml, const char* name, std::string_view operation) {
  if (!document.load_buffer(xml.data(), xml.size()) || document.child(name).empty()) throw_error_response(operation, xml, 200);
  return document.child(name);
}

std::string required_text(pugi::xml_node parent, const char* name) {
  std::string text = parent.child_value(name);
  if (text.empty()) throw S3Error("", fmt::format("the S3 response has no {} in {}", name, parent.name()));
  return text;
}

std::uint64_t required_size(pugi::xml_node parent) {
  const std::string text = required_text(parent, "Size");
  std::uint64_t size = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), size);
  if (error != std::errc() || *end != '\0') throw S3Error("", fmt::format("the S3 response has the invalid size {:.40}", text));
  return size;
}

// Listings encode a space as a plus sign.
std::string form_decode(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    unsigned char byte = 0;
    if (text[0] == '%' && text.size() >= 3 && std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr == text.data() + 3) {
      out += static_cast<char>(byte);
      text.remove_prefix(3);
    } else {
      out += text[0] == '+' ? ' ' : text[0];
      text.remove_prefix(1);
    }
  }
  return out;
}

}  // namespace

void throw_error_response(std::string_view operation, std::string_view xml, int status, Duration retry_after) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  // The other elements can echo the session token.
  const std::string code = document.child("Error").child_value("Code");
  const std::string reason = code.empty() ? "not an S3 response" : code + ": " + document.child("Error").child_value("Message");
  throw S3Error(code, fmt::format("{} failed (HTTP {}): {}", operation, status, aws::mask_secrets(reason, {})),
                {.hint = hint_for(code, status), .http_status = status, .retry_after = retry_after});
}

ListPage parse_listing(std::string_view xml) {
  pugi::xml_document document;
  const pugi::xml_node root = load_root(document, xml, "ListBucketResult", "ListObjectsV2");
  const bool encoded = std::string_view(root.child_value("EncodingType")) == "url";
  ListPage page;
  for (const pugi::xml_node object : root.children("Contents")) {
    const std::string key = required_text(object, "Key");
    page.objects.push_back({encoded ? form_decode(key) : key, required_text(object, "ETag"), required_size(object),
                            rfc3339_to_us(object.child_value("LastModified")).value_or(0)});
  }
  if (root.child("IsTruncated").text().as_bool()) page.next_token = required_text(root, "NextContinuationToken");
  return page;
}

std::int64_t parse_http_date(const std::string& text) {
  std::tm time{};
  if (::strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &time) == nullptr) return 0;
  return std::int64_t{::timegm(&time)} * 1'000'000;
}

std::string parse_upload_id(std::string_view xml) {
  pugi::xml_document document;
  return required_text(load_root(document, xml, "InitiateMultipartUploadResult", "CreateMultipartUpload"), "UploadId");
}

std::string completion_request(const std::vector<std::string>& etags) {
  pugi::xml_document request;
  pugi::xml_node root = request.append_child("CompleteMultipartUpload");
  for (std::size_t i = 0; i < etags.size(); ++i) {
    if (etags[i].empty()) throw S3Error("", fmt::format("the S3 response to part {} has no ETag header", i + 1));
    pugi::xml_node part = root.append_child("Part");
    part.append_child("PartNumber").text() = i + 1;
    part.append_child("ETag").text() = etags[i].c_str();
  }
  std::ostringstream out;
  request.save(out, "", pugi::format_raw);
  return out.str();
}

void check_completion(std::string_view xml) {
  pugi::xml_document document;
  load_root(document, xml, "CompleteMultipartUploadResult", "CompleteMultipartUpload");
}

}  // namespace sluice::s3
