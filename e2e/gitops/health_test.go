// Package gitops tests the health checks in charts/millrace/gitops, with the interpreters that Argo CD and Flux embed.
package gitops

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"cel.dev/cel-go/cel"
	lua "github.com/yuin/gopher-lua"
	"go.yaml.in/yaml/v3"
)

const root = "../../"

type object = map[string]any

// An example is an entry of cases.yaml.
type example struct {
	Name, Argo, Message, Flux string
	Kinds                     []string
	Metadata, Status          object
}

// A definition is the part of a CustomResourceDefinition that the tests read.
type definition struct {
	Spec struct {
		Group    string
		Names    struct{ Kind string }
		Versions []struct {
			Name   string
			Schema struct {
				Root struct {
					Properties struct{ Status struct{ Default object } }
				} `yaml:"openAPIV3Schema"`
			}
		}
	}
}

type fluxCheck struct {
	APIVersion            string `yaml:"apiVersion"`
	InProgress            string `yaml:"inProgress"`
	Kind, Failed, Current string
}

func TestArgoCD(t *testing.T) {
	scripts := read[struct{ Data map[string]string }](t, root+"charts/millrace/gitops/argocd-cm.yaml").Data
	forEachResource(t, func(t *testing.T, kind definition, resource object, want example) {
		if want.Argo == "" {
			return
		}
		key := "resource.customizations.health." + kind.Spec.Group + "_" + kind.Spec.Names.Kind
		if scripts[key] == "" {
			t.Fatalf("no key %s", key)
		}
		if status, message := argoHealth(t, scripts[key], resource); status != want.Argo || message != want.Message {
			t.Errorf("got %s (%s), want %s (%s)", status, message, want.Argo, want.Message)
		}
	})
}

func TestFlux(t *testing.T) {
	checks := read[struct {
		Spec struct {
			Checks []fluxCheck `yaml:"healthCheckExprs"`
		}
	}](t, root+"charts/millrace/gitops/flux.yaml").Spec.Checks
	forEachResource(t, func(t *testing.T, _ definition, resource object, want example) {
		at := slices.IndexFunc(checks, func(check fluxCheck) bool {
			return check.APIVersion == resource["apiVersion"] && check.Kind == resource["kind"]
		})
		if at < 0 {
			t.Fatal("no expressions for this kind")
		}
		if status := fluxHealth(t, checks[at], resource); status != want.Flux {
			t.Errorf("got %s, want %s", status, want.Flux)
		}
	})
}

// The cases are not captured from an operator, so this notices a condition or a reason that the operator has renamed.
func TestCasesUseTheOperatorsNames(t *testing.T) {
	for _, example := range read[[]example](t, "cases.yaml") {
		conditions, _ := example.Status["conditions"].([]any)
		for _, condition := range conditions {
			for _, field := range []string{"type", "reason"} {
				literal := `"` + condition.(object)[field].(string) + `"`
				grep := exec.Command("grep", "-rqF", "--exclude=tests.rs", literal, root+"operator/src", root+"crds/src")
				if grep.Run() != nil {
					t.Errorf("%s: the operator has no %s %s", example.Name, field, literal)
				}
			}
		}
	}
}

// forEachResource runs a subtest for each kind in crds/yaml and each case that applies to it.
func forEachResource(t *testing.T, test func(*testing.T, definition, object, example)) {
	paths, _ := filepath.Glob(root + "crds/yaml/*.yaml")
	examples := read[[]example](t, "cases.yaml")
	if len(paths) == 0 || len(examples) == 0 {
		t.Fatal("no definitions or no cases")
	}
	for _, path := range paths {
		kind := read[definition](t, path)
		name, version := kind.Spec.Names.Kind, kind.Spec.Versions[0]
		for _, example := range examples {
			if example.Kinds != nil && !slices.Contains(example.Kinds, name) {
				continue
			}
			status := example.Status
			if status == nil {
				status = version.Schema.Root.Properties.Status.Default
			}
			resource := object{
				"apiVersion": kind.Spec.Group + "/" + version.Name,
				"kind":       name,
				"metadata":   example.Metadata,
				"status":     status,
			}
			t.Run(name+"/"+example.Name, func(t *testing.T) { test(t, kind, resource, example) })
		}
	}
}

// argoHealth runs a script with the resource in the global `obj`. Argo CD loads a few more libraries than this.
func argoHealth(t *testing.T, script string, resource object) (status, message string) {
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	state.Push(state.NewFunction(lua.OpenBase))
	state.Call(0, 0)
	state.SetGlobal("obj", toLua(state, resource))
	if err := state.DoString(script); err != nil {
		t.Fatal(err)
	}
	health := state.ToTable(-1)
	if health == nil {
		t.Fatal("the script returned no table")
	}
	return health.RawGetString("status").String(), health.RawGetString("message").String()
}

func toLua(state *lua.LState, value any) lua.LValue {
	table := state.NewTable()
	switch value := value.(type) {
	case string:
		return lua.LString(value)
	case int:
		return lua.LNumber(value)
	case []any:
		for _, item := range value {
			table.Append(toLua(state, item))
		}
	case object:
		for key, item := range value {
			table.RawSetString(key, toLua(state, item))
		}
	default:
		state.RaiseError("a case has a value of type %T", value)
	}
	return table
}

// fluxHealth decides in Flux's order: the generation, if the status has one, then the first true expression.
func fluxHealth(t *testing.T, check fluxCheck, resource object) string {
	observed, found := resource["status"].(object)["observedGeneration"]
	switch {
	case found && observed != resource["metadata"].(object)["generation"], holds(t, check.InProgress, resource):
		return "InProgress"
	case holds(t, check.Failed, resource):
		return "Failed"
	case holds(t, check.Current, resource):
		return "Current"
	}
	return "InProgress"
}

// holds evaluates an expression without type checks, with the resource's top-level fields as variables.
func holds(t *testing.T, expression string, resource object) bool {
	environment, err := cel.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	parsed, issues := environment.Parse(expression)
	if issues.Err() != nil {
		t.Fatal(issues.Err())
	}
	program, err := environment.Program(parsed)
	if err != nil {
		t.Fatal(err)
	}
	result, _, err := program.Eval(resource)
	if err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	return result.Value().(bool)
}

func read[T any](t *testing.T, path string) (value T) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = yaml.Unmarshal(text, &value)
	}
	if err != nil {
		t.Fatal(err)
	}
	return value
}
