// SPDX-License-Identifier: Apache-2.0
// The functions of libgsf that read an OLE compound file. libgsf needs GLib, libxml2 and ICU, so it is loaded at its first use, and the
// build needs none of their headers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>

namespace sluice::containers {

// A GsfInput or a GsfInfile.
struct GsfObject;

// A parameter `error` is a GError**, which may be null.
struct GsfLibrary {
  GsfObject* (*input_stdio_new_file)(const char* name, std::FILE* file, int keeps_open);
  GsfObject* (*infile_msole_new)(GsfObject* source, void* error);
  int (*infile_num_children)(GsfObject* directory);
  const char* (*infile_name_by_index)(GsfObject* directory, int index);
  GsfObject* (*infile_child_by_index)(GsfObject* directory, int index);
  std::int64_t (*input_remaining)(GsfObject* input);
  const std::uint8_t* (*input_read)(GsfObject* input, std::size_t bytes, std::uint8_t* buffer);
  void (*object_unref)(GsfObject* object);
  unsigned (*log_set_handler)(const char* domain, int levels, void (*handler)(const char*, int, const char*, void*), void* data);
  void (*log_remove_handler)(const char* domain, unsigned id);
};

// Throws ContainerError if libgsf is not installed. [any thread]
[[nodiscard]] const GsfLibrary& gsf_library();

struct GsfReleaser {
  void operator()(GsfObject* object) const;
};
using GsfHandle = std::unique_ptr<GsfObject, GsfReleaser>;

// libgsf reports a corrupt file by its results, and also on standard error. It writes nothing while such an object exists. GLib outlives
// the plugin, so the handler cannot stay installed.
class GsfSilence {
 public:
  GsfSilence();
  ~GsfSilence();
  GsfSilence(const GsfSilence&) = delete;
  GsfSilence& operator=(const GsfSilence&) = delete;

 private:
  unsigned handler_;
};

}  // namespace sluice::containers
