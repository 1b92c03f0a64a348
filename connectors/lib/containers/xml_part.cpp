// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/xml_part.hpp"

#include <expat.h>
#include <fmt/format.h>

#include <exception>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

// Expat keeps each open element and each unfinished tag in memory.
constexpr int kXmlDepthMax = 256;
constexpr XML_Index kXmlTagBytesMax = 4 << 20;

std::string_view local_name(const char* name) {
  const char* end = name;
  for (; *end != '\0'; ++end) {
    if (*end == ':') name = end + 1;
  }
  return {name, end};
}

class XmlStream {
 public:
  XmlStream(const std::string& name, XmlHandler& handler) : name_(name), handler_(handler) {
    if (!parser_) throw std::bad_alloc();
    XML_SetUserData(parser_.get(), this);
    XML_SetElementHandler(parser_.get(), on_open, on_close);
    XML_SetCharacterDataHandler(parser_.get(), on_text);
    XML_SetStartDoctypeDeclHandler(parser_.get(), on_doctype);
  }

  void feed(std::string_view chunk) {
    const XML_Status status = XML_Parse(parser_.get(), chunk.data(), static_cast<int>(chunk.size()), chunk.empty() ? XML_TRUE : XML_FALSE);
    if (error_) std::rethrow_exception(error_);
    if (status != XML_STATUS_OK) refuse(XML_ErrorString(XML_GetErrorCode(parser_.get())));
    silent_bytes_ += std::ssize(chunk);
    if (silent_bytes_ > kXmlTagBytesMax) refuse("a tag is longer than 4 MiB");
  }

 private:
  [[noreturn]] void refuse(std::string_view cause) const { throw ContainerError(fmt::format("{} is corrupt: {}", name_, cause)); }

  // An exception must not pass through Expat's frames.
  template <typename Work>
  static void guarded(void* data, const Work& work) {
    auto& self = *static_cast<XmlStream*>(data);
    if (self.error_) return;
    self.silent_bytes_ = 0;
    try {
      work(self);
    } catch (...) {
      self.error_ = std::current_exception();
      XML_StopParser(self.parser_.get(), XML_FALSE);
    }
  }

  static void on_open(void* data, const char* name, const char** attributes) {
    guarded(data, [&](XmlStream& self) {
      if (++self.depth_ > kXmlDepthMax) self.refuse("its elements are nested too deeply");
      self.handler_.open(local_name(name), XmlAttributes(attributes));
    });
  }

  static void on_close(void* data, const char* name) {
    guarded(data, [&](XmlStream& self) {
      --self.depth_;
      self.handler_.close(local_name(name));
    });
  }

  static void on_text(void* data, const char* text, int size) {
    guarded(data, [&](XmlStream& self) { self.handler_.text({text, static_cast<std::size_t>(size)}); });
  }

  static void on_doctype(void* data, const char* /*name*/, const char* /*system*/, const char* /*id*/, int /*has_subset*/) {
    guarded(data, [](const XmlStream& self) { self.refuse("it has a document type declaration"); });
  }

  const std::string& name_;
  XmlHandler& handler_;
  std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser_{XML_ParserCreate(nullptr), XML_ParserFree};
  std::exception_ptr error_;
  int depth_ = 0;
  XML_Index silent_bytes_ = 0;  // since the last event
};

}  // namespace

std::string_view XmlAttributes::operator[](std::string_view name) const {
  for (const char** pair = pairs_; *pair != nullptr; pair += 2) {
    if (local_name(pair[0]) == name && !std::string_view(pair[0]).starts_with("xmlns:")) return pair[1];
  }
  return {};
}

void read_xml_part(ZipArchive& archive, const ZipArchive::Member& member, XmlHandler& handler) {
  XmlStream stream(member.name, handler);
  archive.read(member, [&](std::string_view chunk) { stream.feed(chunk); });
  stream.feed({});
}

}  // namespace sluice::containers
