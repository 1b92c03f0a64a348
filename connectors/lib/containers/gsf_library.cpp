// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/gsf_library.hpp"

#include <dlfcn.h>
#include <fmt/format.h>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr const char* kGsfLogDomain = "libgsf:msole";
constexpr int kGsfLogLevels = ~3;  // G_LOG_LEVEL_MASK

[[noreturn]] void refuse_without_gsf() {
  const char* const reason = ::dlerror();
  throw ContainerError(fmt::format("libgsf, which reads .xls workbooks, cannot be loaded ({})", reason != nullptr ? reason : "no symbol"),
                       "Install the package libgsf-1-114.");
}

template <typename Function>
void find_gsf_function(void* handle, const char* name, Function*& function) {
  function = reinterpret_cast<Function*>(::dlsym(handle, name));
  if (function == nullptr) refuse_without_gsf();
}

GsfLibrary load_gsf() {
  // GLib cannot forget a type, so the library is never unloaded.
  void* const handle = ::dlopen("libgsf-1.so.114", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  if (handle == nullptr) refuse_without_gsf();
  GsfLibrary gsf{};
  find_gsf_function(handle, "gsf_input_stdio_new_FILE", gsf.input_stdio_new_file);
  find_gsf_function(handle, "gsf_infile_msole_new", gsf.infile_msole_new);
  find_gsf_function(handle, "gsf_infile_num_children", gsf.infile_num_children);
  find_gsf_function(handle, "gsf_infile_name_by_index", gsf.infile_name_by_index);
  find_gsf_function(handle, "gsf_infile_child_by_index", gsf.infile_child_by_index);
  find_gsf_function(handle, "gsf_input_remaining", gsf.input_remaining);
  find_gsf_function(handle, "gsf_input_read", gsf.input_read);
  find_gsf_function(handle, "g_object_unref", gsf.object_unref);
  find_gsf_function(handle, "g_log_set_handler", gsf.log_set_handler);
  find_gsf_function(handle, "g_log_remove_handler", gsf.log_remove_handler);
  void (*initialize)() = nullptr;
  find_gsf_function(handle, "gsf_init", initialize);
  initialize();
  return gsf;
}

}  // namespace

const GsfLibrary& gsf_library() {
  static const GsfLibrary kLoaded = load_gsf();
  return kLoaded;
}

void GsfReleaser::operator()(GsfObject* object) const {
  gsf_library().object_unref(object);
}

GsfSilence::GsfSilence()
    : handler_(gsf_library().log_set_handler(kGsfLogDomain, kGsfLogLevels, [](const char*, int, const char*, void*) {}, nullptr)) {}

GsfSilence::~GsfSilence() {
  gsf_library().log_remove_handler(kGsfLogDomain, handler_);
}

}  // namespace sluice::containers
