// SPDX-License-Identifier: Apache-2.0
// Streams an XML member of an archive. Names lose their namespace prefix, which differs between writers.
#pragma once

#include <string_view>

#include "connectors/lib/containers/zip_archive.hpp"

namespace sluice::containers {

class XmlAttributes {
 public:
  explicit XmlAttributes(const char** pairs) : pairs_(pairs) {}
  // Empty if it is absent.
  [[nodiscard]] std::string_view operator[](std::string_view name) const;

 private:
  const char** pairs_;
};

class XmlHandler {
 public:
  virtual ~XmlHandler() = default;
  virtual void open(std::string_view name, const XmlAttributes& attributes) = 0;
  virtual void close(std::string_view /*name*/) {}
  // One text can come in several calls.
  virtual void text(std::string_view /*part*/) {}
};

// Throws ContainerError, and what the handler throws. A document type declaration is an error, so no entity can expand.
void read_xml_part(ZipArchive& archive, const ZipArchive::Member& member, XmlHandler& handler);

}  // namespace sluice::containers
